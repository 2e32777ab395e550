package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/feature"
	"dems/internal/program/input"
)

// nodeBody is the body of PUT /v1/cluster/nodes/{id}.
type nodeBody struct {
	Address string `json:"address"`
}

// upgrade raises the cluster's level to the one that the query names, or to the highest.
func (a *administration) upgrade(ctx context.Context, x *exchange) error {
	level := cluster.MaxLevel
	if x.query.Has("to") {
		to, err := strconv.ParseUint(x.query.Get("to"), 10, 8)
		if err != nil || !feature.Has(uint8(to), feature.Topology) { // every raise gives the cluster an ID
			return api.Malformed("The to query parameter must be a feature level from 2 to %d, the highest that this front "+
				"end supports.",
				cluster.MaxLevel)
		}
		level = cluster.Level(to)
	}
	x.auditFields = []any{"clusterLevel", int(level)} // every line of a log has a level of its own

	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.Raise, Level: level})
	return x.answer(struct {
		Outcome string        `json:"outcome"`
		Level   cluster.Level `json:"level"`
	}{"upgraded", level}, err)
}

// putNode adds a node or gives it another address. It answers before a new node has joined.
func (a *administration) putNode(ctx context.Context, x *exchange) error {
	id, address := x.node(), input.Trim(x.body.(*nodeBody).Address)
	x.auditFields = []any{"nodeAddress", address[:min(len(address), cluster.MaxNameBytes)]}

	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.PutNode, Node: id, Address: address})
	x.status = http.StatusAccepted
	return x.answer(struct {
		outcome
		Address string `json:"address"`
	}{outcome{"accepted", id}, address}, err)
}

// removeNode has a node removed for good. It answers before the node has left.
func (a *administration) removeNode(ctx context.Context, x *exchange) error {
	id := x.node()
	if !cluster.ValidName(string(id)) {
		return noSuchNode(id)
	}

	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.RemoveNode, Node: id})
	x.status = http.StatusAccepted
	return x.answer(outcome{"accepted", id}, err)
}

// node returns the ID in the path, which people may write in any case.
func (x *exchange) node() cluster.NodeID {
	return cluster.NodeID(strings.ToLower(input.Trim(x.variables["id"])))
}

// change has the cluster order a change.
func (a *administration) change(ctx context.Context, x *exchange, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Changed{}, api.Malformed("The change is not valid: %v.", err)
	}

	changed, err := a.cluster.Change(ctx, change)
	x.describe(&frontend.Reply{Sequence: changed.Index})
	return changed, err
}
