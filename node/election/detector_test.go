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

// The timeout is four times the slowest recent answer, within minTimeout and maxTimeout.
func TestTimeout(t *testing.T) {
	t.Parallel()
	const answerWindow = 2500 * time.Millisecond // quorum.Slowest remembers an answer for one to two such windows
	start := time.Now()
	var s quorum.Slowest
	for _, step := range []struct {
		after, took, want time.Duration // took 0: no answer
	}{
		{after: 0, took: 0, want: maxTimeout}, // it has never answered
		{after: 0, took: time.Millisecond, want: minTimeout},
		{after: 10 * time.Millisecond, took: 15 * time.Millisecond, want: 60 * time.Millisecond},
		{after: 20 * time.Millisecond, took: time.Millisecond, want: 60 * time.Millisecond},
		{after: 30 * time.Millisecond, took: time.Second, want: maxTimeout},
		{after: answerWindow + time.Millisecond, took: 20 * time.Millisecond, want: maxTimeout},
		{after: 2*answerWindow + 2*time.Millisecond, took: 0, want: 80 * time.Millisecond}, // the slow answer is forgotten
		{after: 5 * answerWindow, took: 0, want: maxTimeout},                               // all answers are forgotten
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

// scriptedLeader is a leader that answers with these errors in turn, and then that it leads.
type scriptedLeader struct {
	errors []error
	asked  int
}

func (a *scriptedLeader) Suspect(context.Context, cluster.Suspicion) (cluster.Opinion, error) {
	a.asked++
	if a.asked <= len(a.errors) {
		return cluster.Opinion{}, a.errors[a.asked-1]
	}
	return cluster.Opinion{}, nil
}

// asksLeader retries after a broken connection. NotReady comes from a node that is starting, and so doesn't lead.
func TestAsksLeader(t *testing.T) {
	broken := &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: errors.New("connection broke")}
	for name, c := range map[string]struct {
		errors []error
		want   probeAnswer
		asked  int
	}{
		"it leads":             {want: stillLeads, asked: 1},
		"the connection broke": {errors: []error{broken, &cluster.ReplicaError{Kind: cluster.NotApplied, Err: nil}}, want: stillLeads, asked: 3},
		"it starts again":      {errors: []error{broken, &cluster.ReplicaError{Kind: cluster.NotReady, Err: errors.New("the node is starting")}}, want: hasMovedOn, asked: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &scriptedLeader{errors: c.errors}
				got := asksLeader(t.Context(), leader, cluster.Suspicion{})
				if got != c.want || leader.asked != c.asked {
					t.Errorf("the answer is %d, after %d questions; want %+v", got, leader.asked, c)
				}
			})
		})
	}
	synctest.Test(t, func(t *testing.T) { // a leader that responds, and one that cannot be reached
		ctx, cancel := context.WithTimeout(t.Context(), maxProbe)
		defer cancel()
		began := time.Now()
		responded := asksLeader(ctx, &scriptedLeader{}, cluster.Suspicion{}) != noAnswer
		if !responded || time.Since(began) != 0 {
			t.Errorf("responded %t after %v", responded, time.Since(began))
		}
		unreachable := &scriptedLeader{}
		for range 2 * maxProbe / reconnectPause { // more errors than there is time for attempts
			unreachable.errors = append(unreachable.errors, broken)
		}
		if responded := asksLeader(ctx, unreachable, cluster.Suspicion{}) != noAnswer; responded || time.Since(began) != maxProbe {
			t.Errorf("responded %t after %v, want no answer and %v", responded, time.Since(began), maxProbe)
		}
	})
}

// TestProbesAreShared shows that callers wait for the probe that is running, or for the next one.
func TestProbesAreShared(t *testing.T) {
	t.Parallel()
	detector := newFailureDetector(&Config{}, nil)
	s := cluster.Suspicion{Leader: "n1", Term: 5}
	next := detector.join(s)
	if detector.join(s) != next || len(detector.wanted) != 1 {
		t.Fatalf("two probes were asked for, %d wanted", len(detector.wanted))
	}
	current, _ := detector.begin(s)
	if current != next || detector.join(s) != current {
		t.Fatal("the running probe is not the one that was asked for")
	}
	if other := detector.join(cluster.Suspicion{Leader: "n2", Term: 6}); other == current {
		t.Fatal("a probe of another leader is shared")
	}
	current.decide(true)  // the leader is gone
	current.decide(false) // too late
	if !current.gone || detector.join(s) != current {
		t.Error("the first decision does not stand")
	}
	detector.end(0) // without a response
	if detector.join(s) == current {
		t.Error("a probe that is over is shared")
	}
}

func TestOnlyAResponsiveLeaderResigns(t *testing.T) {
	for name, test := range map[string]struct {
		answers  []probeAnswer
		interval time.Duration
		want     bool
	}{
		"it gives up":             {[]probeAnswer{stillLeads, hasGivenUp}, probeInterval, true},
		"a later probe":           {[]probeAnswer{stillLeads, hasGivenUp, hasGivenUp}, 3 * probeInterval, true},
		"it may have been paused": {[]probeAnswer{stillLeads, hasGivenUp}, idleProbeInterval, false},
		"a partition just ended":  {[]probeAnswer{stillLeads, noAnswer, stillLeads, hasGivenUp}, probeInterval, false},
		"it hands over":           {[]probeAnswer{stillLeads, hasMovedOn}, probeInterval, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			detector := newFailureDetector(&Config{Settings: DefaultSettings()}, nil)
			var p *probe
			lastLed := time.Now().Add(test.interval) // the first probe
			for _, answer := range test.answers {
				time.Sleep(test.interval)
				p, _ = detector.begin(cluster.Suspicion{Leader: "n1", Term: 5})
				detector.noteAnswer(p, answer, time.Now())
			}

			hasResigned := p.resignation != nil
			if hasResigned != test.want {
				t.Errorf("%s: resigned is %t, want %t", name, hasResigned, test.want)
			}
			if hasResigned && !p.resignation.at.Equal(lastLed) { // a restart at any later time must clear it
				t.Errorf("%s: the resignation is dated %v, want %v", name, p.resignation.at, lastLed)
			}
		})
	}
}
