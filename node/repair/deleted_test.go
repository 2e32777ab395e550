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

func TestPeerCountsAsIntactOnlyIfItSaysSo(t *testing.T) {
	unknownCall := cluster.NewReplicaError(cluster.BadRequest, errSilent)
	for name, test := range map[string]struct {
		failures []error
		counts   bool
	}{
		"it responds":      {nil, true},
		"one call is lost": {[]error{context.DeadlineExceeded}, true},
		"no response":      {[]error{context.DeadlineExceeded, errSilent}, false},
		"an old version":   {[]error{unknownCall, unknownCall}, true},
	} {
		run(t, func(t *testing.T, f *fake) {
			manager := New(Config{
				ID: "n1", Incarnation: 1, Node: own{f.node("n1")}, Logger: slog.New(slog.DiscardHandler), Work: t.Context(),
				Now: time.Now, OwnLog: intactLog{},
				Peers: map[cluster.NodeID]Peer{"n2": &failingHealth{f.node("n2"), test.failures}, "n3": f.node("n3")},
			})
			if reason := manager.View(t.Context()).CannotSpare("n3", false); (reason == "") != test.counts {
				t.Errorf("%s: n2 counts: %t, want %t (%s)", name, reason == "", test.counts, reason)
			}
		})
	}
}
