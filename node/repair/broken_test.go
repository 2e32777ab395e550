package repair

import (
	"fmt"
	"testing"
	"time"

	"dems/cluster"
)

// A node whose audit fails is convicted once a majority has passed the same audit later, at that index or a higher one,
// and the node still fails at their index. The arguments of fails and passes are log indexes.
func TestOnlyANodeThatIsBrokenAloneIsConvicted(t *testing.T) {
	fails := func(index uint64) *cluster.Audit { return &cluster.Audit{Revision: 1, Index: index, HasFailed: true} }
	passes := func(index uint64) *cluster.Audit { return &cluster.Audit{Revision: 1, Index: index} }
	var (
		silent        *cluster.Audit
		passedEarlier = &cluster.Audit{Revision: 1, Index: 7, Age: time.Minute} // before n1 failed
		passesAnother = &cluster.Audit{Revision: 2, Index: 7}                   // a version with other checks
		restarted     = &cluster.Audit{}                                        // no audit yet
	)

	// In each case, n1 has first failed at index 7. A round has the audits of n1, n2 and so on.
	type rounds [][]*cluster.Audit
	for name, test := range map[string]struct {
		rounds   rounds
		convicts bool // n1, in the last round
	}{
		"the others pass":            {rounds: rounds{{fails(7), passes(7), passes(7)}}, convicts: true},
		"the others stay ahead":      {rounds: rounds{{fails(7), passes(8), passes(9)}, {fails(9), passes(12), passes(13)}}, convicts: true},
		"three of five pass":         {rounds: rounds{{fails(7), passes(7), passes(7), passes(7), silent}}, convicts: true},
		"a liar is far ahead":        {rounds: rounds{{fails(7), passes(7), passes(7), passes(7), passes(1 << 60)}}, convicts: true},
		"two of five pass":           {rounds: rounds{{fails(7), passes(7), passes(7), silent, silent}}},
		"one is down":                {rounds: rounds{{fails(7), passes(7), silent}}},
		"one has not audited yet":    {rounds: rounds{{fails(7), passes(7), restarted}}},
		"one has other checks":       {rounds: rounds{{fails(7), passes(7), passesAnother}}},
		"one is behind":              {rounds: rounds{{fails(7), passes(7), passes(6)}}},
		"one passed before":          {rounds: rounds{{fails(7), passes(7), passedEarlier}}},
		"all fail, and one lies":     {rounds: rounds{{fails(7), fails(7), passes(7)}, {fails(7), fails(7), passes(7)}}},
		"an entry has repaired all":  {rounds: rounds{{fails(7), passes(8), passes(8)}, {passes(8), passes(8), passes(8)}}},
		"the others fail afterwards": {rounds: rounds{{fails(7), passes(8), passes(8)}, {fails(9), fails(9), passes(8)}}},
		"it has restarted":           {rounds: rounds{{restarted, passes(7), passes(7)}}},
		"it has gone silent":         {rounds: rounds{{silent, passes(7), passes(7)}}},
		"a single server":            {rounds: rounds{{fails(7)}}},
		"two nodes":                  {rounds: rounds{{fails(7), passes(7)}}},
	} {
		t.Run(name, func(t *testing.T) {
			failed, now := failedAudits{}, time.Now()
			for i, audits := range append(rounds{{fails(7)}}, test.rounds...) {
				var want []cluster.Incarnation
				if test.convicts && i == len(test.rounds) {
					want = []cluster.Incarnation{{Node: "n1", Number: 1}}
				}
				now = now.Add(time.Second)
				if got := failed.update(auditRoundOf(audits, now)); fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("round %d convicts %v, want %v", i, got, want)
				}
			}
		})
	}
}

func auditRoundOf(audits []*cluster.Audit, now time.Time) *auditRound {
	round := &auditRound{audits: map[cluster.Incarnation]cluster.Audit{}, asked: now, done: now}
	for i, audit := range audits {
		who := cluster.Incarnation{Node: cluster.NodeID(fmt.Sprint("n", i+1)), Number: 1}
		round.voters = append(round.voters, who)
		if audit != nil {
			round.audits[who] = *audit
		}
	}
	return round
}
