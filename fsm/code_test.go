package fsm

import (
	"testing"

	"dems"
	"dems/cluster"
)

// beginTerm applies an entry of a leader with a salt.
func (s till) beginTerm(salt uint64) {
	s.t.Helper()
	s.apply(cluster.Entry{Kind: cluster.TimeEntry, Time: s.stamp(), Salt: salt})
}

func TestCodeOfLevel3SurvivesRaiseAndMove(t *testing.T) {
	s := newTill(t)
	s.ok(s.event("first", 2, titledOn("Hamlet", "2031-01-15")), s.event("second", 2, titledOn("Hamlet", "2031-01-16")))
	s.ok(s.order("ann/a", 0, "first*1"))
	code := s.code("ann", 1)

	s.raiseToLevel4(1)
	s.beginTerm(7)
	s.ok(s.order("bob/b", 0, "second*1"), s.scan("first", code), s.removal("first", dems.Rebook))
	if result := s.ok(s.scan("second", code)); result.Again || s.code("ann", 1) != code {
		t.Errorf("the moved ticket has another code, or was still used: %+v", result)
	}
}

// TestHistoryThatGoesBackHasOtherCodes sells the same ticket twice from one state.
func TestHistoryThatGoesBackHasOtherCodes(t *testing.T) {
	for name, goOn := range map[string]func(s till, drawn byte){
		"to before the raise": till.raiseToLevel4,
		"to before a term": func(s till, drawn byte) {
			s.raiseToLevel4(1)
			s.beginTerm(uint64(drawn))
		},
	} {
		t.Run(name, func(t *testing.T) {
			lost, s := newTill(t), newTill(t)
			for i, history := range []till{lost, s} {
				history.ok(s.event("hamlet", 2, dems.Details{}), s.order("ann/a", 0, "hamlet*1"))
				goOn(history, byte(1+i))
				history.ok(s.order("bob/b", 0, "hamlet*1"))
			}

			s.step(dems.UnknownTicket, s.scan("hamlet", lost.code("bob", 2)))
			s.ok(s.scan("hamlet", lost.code("ann", 1)), s.scan("hamlet", s.code("bob", 2)))
		})
	}
}

func TestTermsWithoutTicketsKeepNoSalt(t *testing.T) {
	s := newHallTill(t)
	s.ok(s.event("hamlet", 2, dems.Details{}), s.order("ann/a", 0, "hamlet*1"))
	for salt := range uint64(5) {
		s.beginTerm(1 + salt)
	}

	if salts := s.machine.codes.salts; len(salts) != 2 {
		t.Errorf("the salts are %v", salts)
	}
}
