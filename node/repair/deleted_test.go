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
// An old version doesn't know that call, and is assumed to be intact.
func TestPeerCountsAsIntactOnlyIfItSaysSo(t *testing.T) {
	unknownCall := cluster.NewReplicaError(cluster.BadRequest, errSilent)
	for name, test := range map[string]struct {
		failures []error
		counts   bool
	}{
		"it responds":      {failures: nil, counts: true},
		"one call is lost": {failures: []error{context.DeadlineExceeded}, counts: true},
		"no response":      {failures: []error{context.DeadlineExceeded, errSilent}, counts: false},
		"an old version":   {failures: []error{unknownCall, unknownCall}, counts: true},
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
