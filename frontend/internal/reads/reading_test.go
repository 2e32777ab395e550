package reads

import (
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/cost"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

func TestFinishedReadsKeepNoAnswers(t *testing.T) {
	for size, kept := range map[int]int{keptBytes: keptBytes, keptBytes + 1: len(cluster.Digest{})} {
		q := &reading{answered: wait.NewSignal()}
		q.add(quorum.ReadAnswer{Voter: cluster.Incarnation{Node: "n1", Number: 1}})
		q.decide(&cluster.Answer{Result: make([]byte, size)})
		q.add(quorum.ReadAnswer{Voter: cluster.Incarnation{Node: "n2", Number: 1}})
		if len(q.answers) != 0 || len(q.right.Result) != kept {
			t.Errorf("a reading that is over keeps %d answers; of %d bytes: %d", len(q.answers), size, len(q.right.Result))
		}
	}
}

// readingWith returns a reading of three voters, of which the first have given answers.
func readingWith(query cluster.Query, answers ...cluster.Answer) *reading {
	view := &members.View{Voters: make([]*members.Node, 3), Incarnations: make(quorum.Voters, 3)}
	q := &reading{query: query, view: view, enough: view.Majority(), answered: wait.NewSignal()}
	for i, answer := range answers {
		q.add(quorum.ReadAnswer{Answer: answer, Voter: cluster.Incarnation{Node: cluster.NodeID(fmt.Sprint("n", i+1)), Number: 1}})
	}
	return q
}

func TestWhyAReadHasNoMajority(t *testing.T) {
	var (
		older, newer = cluster.Answer{Version: 1, Result: []byte("a")}, cluster.Answer{Version: 2, Result: []byte("b")}
		large        = cluster.Answer{Version: 3, Result: make([]byte, shortBytes+1)}
		tooLong      = cluster.Answer{Declined: cluster.DeclinedLong}
		tooNew       = cluster.Answer{Declined: cluster.DeclinedNew}
		failed       cluster.Answer
	)
	for name, test := range map[string]struct {
		op      dems.Op
		answers []cluster.Answer
		want    error
	}{
		"short answers differ":     {dems.GetBookingSchedule, []cluster.Answer{older, newer}, errUndecidedShort},
		"one answer is large":      {dems.GetBookingSchedule, []cluster.Answer{older, large}, errUndecided},
		"it fails on one node":     {dems.GetEvent, []cluster.Answer{older, newer, failed}, errUndecided},
		"it fails on most nodes":   {dems.GetEvent, []cluster.Answer{older, failed, failed}, errFailed},
		"it fails, or is too long": {dems.GetBookingSchedule, []cluster.Answer{older, failed, tooLong}, cost.ErrLong},
		"one node is too old":      {dems.GetBookingSchedule, []cluster.Answer{older, newer, tooNew}, errUndecidedShort},
		"most nodes are too old":   {dems.GetBookingSchedule, []cluster.Answer{older, tooNew, tooNew}, errOlderNodes},
		"a schedule may be long":   {dems.GetBookingSchedule, []cluster.Answer{older, newer, tooLong}, cost.ErrLong},
		"an event is never long":   {dems.GetEvent, []cluster.Answer{older, newer, tooLong}, errUndecidedShort},
		"a booking is never long":  {dems.GetBooking, []cluster.Answer{older, newer, tooLong}, errUndecidedShort},
		"an order is never long":   {dems.GetOrder, []cluster.Answer{older, newer, tooLong}, errUndecidedShort},
	} {
		query := cluster.Query{Kind: cluster.OperationQuery, Brief: true, Command: dems.Command{Op: test.op}}
		if got := readingWith(query, test.answers...).failure(); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// For a list, the nodes meet at a common index. Asking one of them again would only cause it needless work.
func TestNoSingleNodeIsAskedAgainForAList(t *testing.T) {
	for kind, want := range map[cluster.QueryKind]int{cluster.OperationQuery: 1, cluster.ListQuery: 0} {
		q := readingWith(cluster.Query{Kind: kind}, cluster.Answer{Version: 1}, cluster.Answer{Version: 2})
		if got := q.lagging(q.view); len(got) != want {
			t.Errorf("query of kind %v: got %v, want %d nodes", kind, got, want)
		}
	}
}
