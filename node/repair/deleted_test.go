package repair

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

type intactLog struct{}

func (intactLog) Check() bool          { return false }
func (intactLog) Noticed() wait.Signal { return nil }

// failingHealth is a peer whose next calls of Health fail.
type failingHealth struct {
	replica
	next []error
}

func (p *failingHealth) Health(context.Context) (_ cluster.Health, err error) {
	if len(p.next) > 0 {
		err, p.next = p.next[0], p.next[1:]
	}
	return cluster.Health{}, err
}

// n3 may be replaced only if the Raft logs of n1 and n2 have not been deleted. n2 is asked for its health up to twice.
func TestPeerCountsAsIntactOnlyIfItSaysSo(t *testing.T) {
	rejected := cluster.NewReplicaError(cluster.BadRequest, errSilent)
	for name, test := range map[string]struct {
		failures []error
		counts   bool
	}{
		"it responds":         {failures: nil, counts: true},
		"one call is lost":    {failures: []error{context.DeadlineExceeded}, counts: true},
		"no response":         {failures: []error{context.DeadlineExceeded, errSilent}, counts: false},
		"it rejects the call": {failures: []error{rejected, rejected}, counts: false},
	} {
		run(t, func(t *testing.T, f *fake) {
			manager := New(Config{
				ID: "n1", Incarnation: 1, Node: own{f.node("n1")}, Logger: slog.New(slog.DiscardHandler), Work: t.Context(),
				Now: time.Now, OwnLog: intactLog{},
				Peers: map[cluster.NodeID]Peer{"n2": &failingHealth{f.node("n2"), test.failures}, "n3": f.node("n3")},
			})
			const byHand = false
			if reason := manager.View(t.Context()).CannotSpare("n3", byHand); (reason == "") != test.counts {
				t.Errorf("%s: n2 counts: %t, want %t (%s)", name, reason == "", test.counts, reason)
			}
		})
	}
}

// scriptedPeer is a peer whose state in each round of watchDeletions is one letter of script: i for an intact log, d for
// a deleted one, and s for silence. The last letter also applies to all later rounds.
type scriptedPeer struct {
	replica
	began  time.Time
	script string
}

func (p scriptedPeer) state() byte {
	round := int(time.Since(p.began) / deletionInterval)
	return p.script[min(round, len(p.script))-1]
}

func (p scriptedPeer) Status(ctx context.Context) (cluster.NodeStatus, error) {
	if p.state() == 's' {
		return cluster.NodeStatus{}, errSilent
	}
	return p.replica.Status(ctx)
}

func (p scriptedPeer) Health(context.Context) (cluster.Health, error) {
	switch p.state() {
	case 's':
		return cluster.Health{}, errSilent
	case 'd':
		return cluster.Health{Problems: []cluster.Problem{cluster.Problemf(cluster.DataDeleted, "It is gone.")}}, nil
	}
	return cluster.Health{}, nil
}

func TestWaitForADeletedLogOutlastsMissedRequests(t *testing.T) {
	const graceRounds = int(deletionGrace / deletionInterval)
	for name, test := range map[string]struct {
		n2, n3    string // see scriptedPeer
		wantRound int    // in which n2 is convicted; the first round is 1
	}{
		"all respond":                   {n2: "d", n3: "i", wantRound: 1 + graceRounds},
		"the node misses requests":      {n2: "dsdssd", n3: "i", wantRound: 1 + graceRounds},
		"another node misses requests":  {n2: "d", n3: "isissi", wantRound: 1 + graceRounds},
		"the last request is missed":    {n2: "d", n3: "iiiiisi", wantRound: 1 + graceRounds + 1},
		"another node is down":          {n2: "d", n3: "isssi", wantRound: 5 + graceRounds},
		"the log is back for a while":   {n2: "ddid", n3: "iisi", wantRound: 4 + graceRounds},
		"another log is gone meanwhile": {n2: "d", n3: "iidi", wantRound: 4 + graceRounds},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, f *fake) {
				f.do(func() { f.leader = "n1" })
				began := time.Now()
				manager := New(Config{
					ID: "n1", Incarnation: 1, Node: own{f.node("n1")}, Logger: slog.New(slog.DiscardHandler), Work: t.Context(),
					Now: time.Now, OwnLog: intactLog{},
					Peers: map[cluster.NodeID]Peer{
						"n2": scriptedPeer{f.node("n2"), began, test.n2}, "n3": scriptedPeer{f.node("n3"), began, test.n3},
					},
				})
				go manager.watchDeletions(t.Context())

				for round := 1; round <= test.wantRound; round++ {
					advanceTime(deletionInterval)
					isConvicted := len(f.proposed(cluster.ReplacementEntry)) > 0
					if isConvicted != (round == test.wantRound) {
						t.Fatalf("convicted after round %d: %t, want the conviction in round %d", round, isConvicted, test.wantRound)
					}
				}
			})
		})
	}
}
