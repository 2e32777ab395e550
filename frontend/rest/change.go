package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
)

// nodeBody is the body of PUT /v1/cluster/nodes/{id}.
type nodeBody struct {
	Address string `json:"address"`
}

// upgrade raises the cluster's feature level to the query parameter "to", or by default to the highest level.
func (a *administration) upgrade(ctx context.Context, x *exchange) error {
	level := cluster.MaxLevel
	if x.query.Has("to") {
		to, err := strconv.ParseUint(x.query.Get("to"), 10, 8)
		if err != nil || to < 2 { // nothing can be raised to the lowest level
			return api.Malformed("The to query parameter must be a feature level from 2 to %d, the highest that this front "+
				"end supports.", cluster.MaxLevel)
		}
		level = cluster.Level(to)
	}
	x.auditFields = []any{"clusterLevel", int(level)} // slog already uses the key "level"

	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.Raise, Level: level})
	return x.answer(struct {
		Outcome string        `json:"outcome"`
		Level   cluster.Level `json:"level"`
	}{"upgraded", level}, err)
}

// acceptLoss gives up the changes that a rollback has lost, so that sales continue.
func (a *administration) acceptLoss(ctx context.Context, x *exchange) error {
	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.AcceptLoss})
	return x.answer(struct {
		Outcome string `json:"outcome"`
	}{"accepted"}, err)
}

// putNode adds a node or changes its address. It responds without waiting for a new node to join.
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

// removeNode permanently removes a node. It responds without waiting for the node to leave.
func (a *administration) removeNode(ctx context.Context, x *exchange) error {
	id := x.node()
	if !cluster.ValidName(string(id)) {
		return noSuchNode(id)
	}

	_, err := a.change(ctx, x, cluster.Change{Kind: cluster.RemoveNode, Node: id})
	x.status = http.StatusAccepted
	return x.answer(outcome{"accepted", id}, err)
}

// node returns the node ID in the path, converted to lowercase.
func (x *exchange) node() cluster.NodeID {
	return cluster.NodeID(strings.ToLower(input.Trim(x.variables["id"])))
}

// change validates change, submits it to the cluster, and sets Dems-Sequence to its log index.
func (a *administration) change(ctx context.Context, x *exchange, change cluster.Change) (cluster.Changed, error) {
	if err := change.Check(); err != nil {
		return cluster.Changed{}, api.Malformed("The change is not valid: %v.", err)
	}

	changed, err := a.cluster.Change(ctx, change)
	x.describe(&frontend.Reply{Sequence: changed.Index})
	return changed, err
}
