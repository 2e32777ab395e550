package election

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/quorum"
)

func TestTimeout(t *testing.T) {
	t.Parallel()
	const answerWindow = 2500 * time.Millisecond // of quorum.Slowest
	start := time.Now()
	var s quorum.Slowest
	for _, step := range []struct {
		after, took, want time.Duration // took 0: no answer
	}{
		{0, 0, maxTimeout}, // it has never answered
		{0, time.Millisecond, minTimeout},
		{10 * time.Millisecond, 15 * time.Millisecond, 60 * time.Millisecond},
		{20 * time.Millisecond, time.Millisecond, 60 * time.Millisecond},
		{30 * time.Millisecond, time.Second, maxTimeout},
		{answerWindow + time.Millisecond, 20 * time.Millisecond, maxTimeout},
		{2*answerWindow + 2*time.Millisecond, 0, 80 * time.Millisecond}, // the slow answer is forgotten
		{5 * answerWindow, 0, maxTimeout},                               // all answers are forgotten
	} {
		now := start.Add(step.after)
		if step.took > 0 {
			s.Add(now, step.took)
		}
		if got := timeoutAfter(s.Recent(now)); got != step.want {
			t.Errorf("after %v: %v, want %v", step.after, got, step.want)
		}
	}
}

// answers is a leader that answers with these errors in turn, and then that it leads.
type answers struct {
	errors []error
	asked  int
}

func (a *answers) Suspect(context.Context, cluster.Suspicion) (cluster.Opinion, error) {
	a.asked++
	if a.asked <= len(a.errors) {
		return cluster.Opinion{}, a.errors[a.asked-1]
	}
	return cluster.Opinion{}, nil
}

func TestAsksLeader(t *testing.T) {
	broken := &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: errors.New("connection broke")}
	for name, c := range map[string]struct {
		errors      []error
		leads, came bool
		asked       int
	}{
		"it leads":              {nil, true, true, 1},
		"the connection broke":  {[]error{broken, &cluster.ReplicaError{Kind: cluster.NotApplied, Err: nil}}, true, true, 3},
		"it starts again":       {[]error{broken, &cluster.ReplicaError{Kind: cluster.NotReady, Err: errors.New("the node is starting")}}, false, true, 2},
		"it is older than this": {[]error{&cluster.ReplicaError{Kind: cluster.BadRequest, Err: nil}}, true, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &answers{errors: c.errors}
				leads, came := asksLeader(t.Context(), leader, cluster.Suspicion{})
				if leads != c.leads || came != c.came || leader.asked != c.asked {
					t.Errorf("leads %t, came %t, asked %d times; want %+v", leads, came, leader.asked, c)
				}
			})
		})
	}
	synctest.Test(t, func(t *testing.T) { // a leader that responds, and one that cannot be reached
		ctx, cancel := context.WithTimeout(t.Context(), maxProbe)
		defer cancel()
		began := time.Now()
		_, came := asksLeader(ctx, &answers{}, cluster.Suspicion{})
		if !came || time.Since(began) != 0 {
			t.Errorf("came %t after %v", came, time.Since(began))
		}
		unreachable := &answers{}
		for range 2 * maxProbe / reconnectPause {
			unreachable.errors = append(unreachable.errors, broken)
		}
		if _, came := asksLeader(ctx, unreachable, cluster.Suspicion{}); came || time.Since(began) != maxProbe {
			t.Errorf("came %t after %v, want no answer and %v", came, time.Since(began), maxProbe)
		}
	})
}

// TestProbesAreShared shows that callers wait for the probe that is running, or for the next one.
func TestProbesAreShared(t *testing.T) {
	t.Parallel()
	o := newFailureDetector(nil, nil)
	s := cluster.Suspicion{Leader: "n1", Term: 5}
	next := o.join(s)
	if o.join(s) != next || len(o.wanted) != 1 {
		t.Fatalf("two probes were asked for, %d wanted", len(o.wanted))
	}
	current, _ := o.begin(s)
	if current != next || o.join(s) != current {
		t.Fatal("the running probe is not the one that was asked for")
	}
	if other := o.join(cluster.Suspicion{Leader: "n2", Term: 6}); other == current {
		t.Fatal("a probe of another leader is shared")
	}
	current.decide(true)
	current.decide(false) // too late
	if !current.gone || o.join(s) != current {
		t.Error("the first decision does not stand")
	}
	o.end(0)
	if o.join(s) == current {
		t.Error("a probe that is over is shared")
	}
}
