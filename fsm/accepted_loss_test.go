package fsm

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestAcceptedLossSkipsTicketNumbersOnce(t *testing.T) {
	s := level3Scenario(t)
	s.change(raiseToLevel(cluster.Level10))
	s.ok(s.event("gala", 9, dems.Details{}), s.bookOrder("ann/o", "gala*1"))
	printed := s.ticketCode("ann", 1)
	sell := func(order string) dems.Ticket { return s.ok(s.bookOrder(order, "gala*1")).Order.Items[0].Tickets[0] }

	accept := cluster.Change{Kind: cluster.AcceptLoss, Before: time.Date(2031, 5, 1, 0, 0, 0, 0, time.UTC)}
	if applied := s.apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: accept}); applied.Refused == "" {
		t.Error("level 10 has accepted a loss, which version 0.12 cannot replay")
	}

	s.change(raiseToLevel(cluster.Level11))
	s.mustChange(accept)
	first := sell("bob/o")
	if first.Number < 2+minSkippedNumbers || first.Number > 2+maxSkippedNumbers {
		t.Errorf("the ticket after number 1 has number %d, want numbers to be skipped", first.Number)
	}
	s.ok(s.scan("gala", printed), s.scan("gala", first.Code))

	s.mustChange(accept)
	if second := sell("cid/o"); second.Number != first.Number+1 {
		t.Errorf("after the same change again, ticket %d follows %d", second.Number, first.Number)
	}

	restored := restoredFrom(t, s.machine)
	if got := restored.Topology().LossAccepted; restored.Digest() != s.machine.Digest() || !got.Equal(accept.Before) {
		t.Errorf("a snapshot has another digest, or the time %v, want %v", got, accept.Before)
	}
}
