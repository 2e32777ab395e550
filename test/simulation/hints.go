package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"dems"
	"dems/cluster"
	"dems/quorum"
)

// falseHints returns enough hints to make the nodes check victim, which may well be correct. They cover every kind of
// read, so a result that rightly differs between nodes would get a correct one convicted.
func (h *hostile) falseHints(victim *cluster.NodeStatus) (hints []cluster.Hint) {
	random := h.hintRandom
	reads := []cluster.Read{
		{Kind: cluster.HistoryRead},
		{Kind: cluster.ExportRead, Parts: 1},
		{Kind: cluster.EntriesRead, Entries: cluster.EntriesRequest{After: random.Uint64N(victim.Applied + 1), Last: victim.Applied}},
	}
	if sealed := h.history.kept().Sealed; len(sealed) > 0 {
		reads = append(reads, cluster.Read{Kind: cluster.SegmentRead, Segment: sealed[random.IntN(len(sealed))]})
	}
	for _, query := range h.queriesOfEveryKind(random) {
		reads = append(reads, cluster.Read{Kind: cluster.QueryRead, Query: query})
	}

	suspect := cluster.Incarnation{Node: victim.ID, Number: victim.Incarnation}
	return slices.Repeat([]cluster.Hint{{Suspect: suspect, Read: reads[random.IntN(len(reads))]}}, quorum.WrongReads)
}

func (h *hostile) queriesOfEveryKind(random *rand.Rand) []cluster.Query {
	event := testEvent(random.IntN(eventCount))
	queries := []cluster.Query{
		{Kind: cluster.RegistryQuery},
		{Kind: cluster.IncidentsQuery},
		{Kind: cluster.RevocationsQuery},
		{Kind: cluster.CatalogueQuery},
		{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: dems.DefaultPage}},
		{Kind: cluster.TicketQuery, Search: &cluster.TicketSearch{By: managerOf(event), Ticket: 1 + random.Uint64N(20)}},
		{Kind: cluster.DoorListQuery, Command: dems.Command{Event: event}},
		{Kind: cluster.ContactQuery, Contacts: &cluster.ContactSearch{Customers: contactOwners}},
		{Kind: cluster.ContactListQuery, Contacts: &cluster.ContactSearch{Text: "example"}},
	}
	for _, command := range h.history.lastReads() {
		queries = append(queries, cluster.Query{Kind: cluster.OperationQuery, Command: command})
	}
	return queries
}

// lastReads returns the clients' last read of each operation.
func (h *history) lastReads() (reads []dems.Command) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range slices.Backward(h.answers) {
		command := h.answers[i].command
		if !command.Op.Mutates() && !slices.ContainsFunc(reads, func(read dems.Command) bool { return read.Op == command.Op }) {
			reads = append(reads, command)
		}
	}
	return reads
}

// checkReadProblems returns an error if a front end reports wrong reads of a node that was never made wrong.
func (s *simulation) checkReadProblems(ctx context.Context) error {
	for _, core := range s.frontEnds {
		for _, n := range core.Status(ctx).Nodes {
			isReported := n.Problems.Has(cluster.WrongReads) || n.Problems.Has(cluster.VersionDiffers)
			if isReported && !s.history.wasWrong(cluster.Incarnation{Node: n.ID, Number: n.Incarnation}) {
				return fmt.Errorf("%s was never made wrong, and has the problems %v", n.ID, n.Problems)
			}
		}
	}
	return nil
}
