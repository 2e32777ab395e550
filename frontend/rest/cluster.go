package rest

import (
	"context"
	"net/http"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
)

// administration serves the requests with which operators change the cluster.
type administration struct {
	cluster   adminCluster
	catalogue *knownCatalogue
	now       func() time.Time
}

type adminCluster interface {
	Status(ctx context.Context) cluster.Status
	Transfer(ctx context.Context, to cluster.NodeID) error
	Replace(ctx context.Context, id cluster.NodeID) error
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error)
	Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error
	EndFaults(ctx context.Context) error
}

// outcome is the response body for a request that changes the cluster.
type outcome struct {
	Outcome string         `json:"outcome"`
	Node    cluster.NodeID `json:"node,omitzero"`
}

// transferBody is the body of POST /v1/cluster/leader.
type transferBody struct {
	To cluster.NodeID `json:"to"` // "": any other node
}

// transfer hands leadership over to the node that the body names, or to any other.
func (a *administration) transfer(ctx context.Context, x *exchange) error {
	to := x.body.(*transferBody).To
	if to != "" && !cluster.ValidName(string(to)) {
		return noSuchNode(to)
	}
	err := a.cluster.Transfer(ctx, to)
	switch {
	case err != nil:
		return err
	case to == "":
		to = a.cluster.Status(ctx).Leader
	}
	return x.encode(map[string]cluster.NodeID{"leader": to})
}

// replace starts the replacement of a node. It responds once the replacement has been decided, and GET /v1/cluster
// shows the progress.
func (a *administration) replace(ctx context.Context, x *exchange) error {
	id := cluster.NodeID(x.variables["id"])
	if !cluster.ValidName(string(id)) {
		return noSuchNode(id)
	}
	x.status = http.StatusAccepted
	return x.answer(outcome{"accepted", id}, a.cluster.Replace(ctx, id))
}

func noSuchNode(id cluster.NodeID) error {
	return dems.Errorf(dems.NotFound, "There is no node %s. GET /v1/cluster lists the nodes.",
		api.Shown(string(id)))
}

// inject injects a fault, for a drill, into the node that the body specifies or into that node's network.
func (a *administration) inject(ctx context.Context, x *exchange) error {
	body := x.body.(*cluster.FaultBody)
	fault, problem := body.Fault()
	switch {
	case problem != "":
		return api.Malformed("%s", problem)
	case body.Node == "":
		return api.Malformed("Specify the node to inject the fault into.")
	case !cluster.ValidName(string(body.Node)):
		return noSuchNode(body.Node)
	}
	x.auditFields = []any{"node", body.Node, "fault", fault.Kind.String()}
	return x.answer(struct {
		Outcome string `json:"outcome"`
		cluster.FaultBody
	}{"injected", fault.Body(body.Node)}, a.cluster.Inject(ctx, body.Node, fault))
}

// endFaults removes the injected faults from all nodes.
func (a *administration) endFaults(ctx context.Context, x *exchange) error {
	return x.answer(outcome{Outcome: "ended"}, a.cluster.EndFaults(ctx))
}
