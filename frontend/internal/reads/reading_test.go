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

// A reading is one read in progress. Once it is decided, it keeps only the majority's result, to judge late answers. Of
// a result that is longer than keptBytes, it keeps only the digest.
func TestFinishedReadsKeepNoAnswers(t *testing.T) {
	for size, kept := range map[int]int{keptBytes: keptBytes, keptBytes + 1: len(cluster.Digest{})} {
		q := &reading{answered: wait.NewSignal()}
		q.add(quorum.ReadAnswer{Voter: cluster.Incarnation{Node: "n1", Number: 1}})
		q.decide(&cluster.Answer{Result: make([]byte, size)}, 0)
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
		voter := cluster.Incarnation{Node: cluster.NodeID(fmt.Sprint("n", i+1)), Number: 1}
		q.add(quorum.ReadAnswer{Answer: answer, Voter: voter, Applied: answer.Version})
	}
	return q
}

func TestWhyAReadHasNoMajority(t *testing.T) {
	var (
		older, newer = cluster.Answer{Version: 1, Result: []byte("a")}, cluster.Answer{Version: 2, Result: []byte("b")}
		wrong        = cluster.Answer{Version: 1, Result: []byte("c")}
		tooLong      = cluster.Answer{Declined: cluster.DeclinedLong} // too much work for a brief query
		failed       cluster.Answer                                   // the zero Answer: the read has triggered a bug on the node
	)
	for name, test := range map[string]struct {
		op      dems.Op
		answers []cluster.Answer
		want    error
	}{
		"the versions differ":      {dems.GetBookingSchedule, []cluster.Answer{older, newer}, errUndecided},
		"the results differ":       {dems.GetBookingSchedule, []cluster.Answer{older, wrong}, errDisputed},
		"it fails on one node":     {dems.GetEvent, []cluster.Answer{older, newer, failed}, errUndecided},
		"it fails on most nodes":   {dems.GetEvent, []cluster.Answer{older, failed, failed}, errFailed},
		"it fails, or is too long": {dems.GetBookingSchedule, []cluster.Answer{older, failed, tooLong}, cost.ErrLong},
		"a schedule may be long":   {dems.GetBookingSchedule, []cluster.Answer{older, newer, tooLong}, cost.ErrLong},
		// These reads return a single record, so a node that calls them too long is not believed.
		"an event is never long":  {dems.GetEvent, []cluster.Answer{older, newer, tooLong}, errUndecided},
		"a booking is never long": {dems.GetBooking, []cluster.Answer{older, newer, tooLong}, errUndecided},
		"an order is never long":  {dems.GetOrder, []cluster.Answer{older, newer, tooLong}, errUndecided},
	} {
		query := cluster.Query{Kind: cluster.OperationQuery, Brief: true, Command: dems.Command{Op: test.op}}
		if got := readingWith(query, test.answers...).failure(); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// Normally, the one node with the older version is asked again. For a list, all nodes wait for a common index instead,
// so asking one of them again would only cause it needless work.
func TestNoSingleNodeIsAskedAgainForAList(t *testing.T) {
	for kind, want := range map[cluster.QueryKind]int{cluster.OperationQuery: 1, cluster.ListQuery: 0} {
		q := readingWith(cluster.Query{Kind: kind}, cluster.Answer{Version: 1}, cluster.Answer{Version: 2})
		if got := q.lagging(q.view); len(got) != want {
			t.Errorf("query of kind %v: got %v, want %d nodes", kind, got, want)
		}
	}
}
