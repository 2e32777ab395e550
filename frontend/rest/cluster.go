package rest

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"dems"
	"dems/access"
	"dems/cluster"
)

// registry serves the central repository.
func (h *Handler) registry(ctx context.Context, x *exchange) error {
	return x.answer(h.cluster.Registry(ctx))
}

// status serves what this front end knows of the nodes.
func (h *Handler) status(ctx context.Context, x *exchange) error {
	return x.encode(h.cluster.Status(ctx))
}

// outcome is the answer to a request that changes the cluster.
type outcome struct {
	Outcome string         `json:"outcome"`
	Node    cluster.NodeID `json:"node,omitzero"`
}

// transferBody is the body of POST /v1/cluster/leader.
type transferBody struct {
	To cluster.NodeID `json:"to"` // "": any other node
}

// transfer hands leadership over to the node that the body names, or to any other.
func (h *Handler) transfer(ctx context.Context, x *exchange) error {
	to := x.body.(*transferBody).To
	if to != "" && !cluster.ValidName(string(to)) {
		return noSuchNode(to)
	}
	err := h.cluster.Transfer(ctx, to)
	switch {
	case err != nil:
		return err
	case to == "":
		to = h.cluster.Status(ctx).Leader
	}
	return x.encode(map[string]cluster.NodeID{"leader": to})
}

// replace has a node removed and added again. It answers when that is decided; GET /v1/cluster
// shows the progress.
func (h *Handler) replace(ctx context.Context, x *exchange) error {
	id := cluster.NodeID(x.variables["id"])
	if !cluster.ValidName(string(id)) {
		return noSuchNode(id)
	}
	x.status = http.StatusAccepted
	return x.answer(outcome{"accepted", id}, h.cluster.Replace(ctx, id))
}

func noSuchNode(id cluster.NodeID) error {
	return dems.Errorf(dems.NotFound, "There is no node %s; GET /v1/cluster lists the nodes.",
		shown(string(id)))
}

// incidents serves what happened to the cluster, from a log index on.
func (h *Handler) incidents(ctx context.Context, x *exchange) error {
	from, err := x.from()
	if err != nil {
		return err
	}
	incidents, err := h.cluster.Incidents(ctx, from)
	if err != nil {
		return err
	}
	incidents = slices.Clone(incidents)
	for i := range incidents {
		if incidents[i].Count == 1 {
			incidents[i].Count = 0 // is left out
		}
	}
	return x.encode(map[string][]cluster.Incident{"incidents": incidents})
}

// cityLog serves a page of a city's ordered log records, from a record's number on.
func (h *Handler) cityLog(ctx context.Context, x *exchange) error {
	first, err := x.from()
	if err != nil {
		return err
	}
	city, ok := dems.ParseCity(x.variables["city"])
	cities, err := h.cities(ctx, city)
	if err != nil {
		return err
	}
	if !ok || !cities.Has(city) {
		return &dems.Error{Code: dems.NotFound,
			Detail: "The cluster has no such city; GET /v1/registry lists the cities."}
	}
	if x.who.Role == access.Manager && x.who.User.City != city {
		return &dems.Error{Code: dems.ForbiddenCity,
			Detail: "Managers read the log of their own city only; ask an auditor for another one."}
	}
	page, err := h.cluster.CityLog(ctx, city, first)
	if err != nil {
		return err
	}
	x.header.Set("Content-Type", linesType)
	x.header.Set("Dems-Log-First", strconv.FormatUint(page.First, 10))
	x.header.Set("Dems-Log-Total", strconv.FormatUint(page.Total, 10))
	x.stateLength(int64(len(page.Records)))
	x.output = append(x.output, page.Records...)
	return nil
}

// from returns the query parameter of that name, which is 0 unless it is given.
func (x *exchange) from() (uint64, error) {
	if !x.query.Has("from") {
		return 0, nil
	}
	from, err := strconv.ParseUint(x.query.Get("from"), 10, 64)
	if err != nil {
		return 0, malformed("The query parameter from is a whole number, the first one to show.")
	}
	return from, nil
}

// inject makes the node that the body names, or its network, misbehave.
func (h *Handler) inject(ctx context.Context, x *exchange) error {
	body := x.body.(*cluster.FaultBody)
	fault, problem := body.Fault()
	switch {
	case problem != "":
		return malformed("%s", problem)
	case body.Node == "":
		return malformed("Name the node that is to misbehave.")
	case !cluster.ValidName(string(body.Node)):
		return noSuchNode(body.Node)
	}
	return x.answer(struct {
		Outcome string `json:"outcome"`
		cluster.FaultBody
	}{"injected", fault.Body(body.Node)}, h.cluster.Inject(ctx, body.Node, fault))
}

// endFaults ends all faults on all nodes.
func (h *Handler) endFaults(ctx context.Context, x *exchange) error {
	return x.answer(outcome{Outcome: "ended"}, h.cluster.EndFaults(ctx))
}
