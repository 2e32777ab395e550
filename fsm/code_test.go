package fsm

import (
	"testing"

	"dems"
	"dems/cluster"
)

// anySalt is for tests in which the value of a leader's salt doesn't matter.
const anySalt = 7

// beginTerm applies the first entry of a new leader. From level 4 on, each leader has a random salt, which goes into
// the codes of the tickets that it issues.
func (s scenario) beginTerm(salt uint64) {
	s.t.Helper()
	s.apply(cluster.Entry{Kind: cluster.TimeEntry, Time: s.stamp(), Salt: salt})
}

func TestCodeOfLevel3SurvivesRaiseAndMove(t *testing.T) {
	s := level3Scenario(t)
	s.ok(s.event("first", 2, titledOn("Hamlet", "2031-01-15")), s.event("second", 2, titledOn("Hamlet", "2031-01-16")))
	s.ok(s.bookOrder("ann/a", "first*1"))
	code := s.ticketCode("ann", 1)

	s.raiseToLevel4WithSecret(1)
	s.beginTerm(anySalt)
	// Ann checks in. Removing her event then moves her ticket to the next event with the same title.
	s.ok(s.bookOrder("bob/b", "second*1"), s.scan("first", code), s.removal("first", dems.Rebook))
	if result := s.ok(s.scan("second", code)); result.Again || s.ticketCode("ann", 1) != code {
		t.Errorf("the moved ticket has another code, or was still used: %+v", result)
	}
}

// TestHistoryThatGoesBackHasOtherCodes models a cluster that is rolled back, and then sells ticket 2 again. The code
// from the lost history must be invalid. Ticket 1 was sold before the histories diverged, so its code stays valid.
func TestHistoryThatGoesBackHasOtherCodes(t *testing.T) {
	for name, diverge := range map[string]func(s scenario, randomByte byte){
		"to before the raise": scenario.raiseToLevel4WithSecret,
		"to before a term": func(s scenario, randomByte byte) {
			s.raiseToLevel4WithSecret(1)
			s.beginTerm(uint64(randomByte))
		},
	} {
		t.Run(name, func(t *testing.T) {
			lost, s := level3Scenario(t), level3Scenario(t)
			for i, history := range []scenario{lost, s} {
				history.ok(s.event("hamlet", 2, dems.Details{}), s.bookOrder("ann/a", "hamlet*1"))
				diverge(history, byte(1+i))
				history.ok(s.bookOrder("bob/b", "hamlet*1"))
			}

			s.wantCode(dems.UnknownTicket, s.scan("hamlet", lost.ticketCode("bob", 2)))
			s.ok(s.scan("hamlet", lost.ticketCode("ann", 1)), s.scan("hamlet", s.ticketCode("bob", 2)))
		})
	}
}

func TestTermsWithoutTicketsKeepNoSalt(t *testing.T) {
	s := level4Scenario(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.bookOrder("ann/a", "hamlet*1"))
	for salt := range uint64(5) {
		s.beginTerm(1 + salt)
	}

	// One salt is that of Ann's ticket, and the other is that of the current term.
	if salts := s.machine.codes.salts; len(salts) != 2 {
		t.Errorf("the salts are %v", salts)
	}
}
