package readcheck

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	sampleTime    = 100 * time.Millisecond // how long each voter takes for a sample
	appliedIndex  = 7                      // of all voters
	hintsForCheck = 3                      // how many hints start a check
)

var suspect = cluster.Incarnation{Node: "n3", Number: 1}

// fakeCluster has three voters, of which n1 checks n3.
type fakeCluster struct {
	checker *Checker
	kind    replica.ReadKind // of the reads in hints

	wrongEvery atomic.Int64          // the suspect gets every nth sample wrong; 0 means none
	isDown     atomic.Bool           // the suspect doesn't respond
	ownError   atomic.Pointer[error] // if set, the checker's own samples fail with it
	samples    atomic.Int64          // that the suspect was asked for
	isFound    atomic.Bool           // the manager has a finding against the suspect
}

func withCluster(t *testing.T, test func(t *testing.T, c *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{kind: replica.QueryRead}
		c.checker = &Checker{
			Self: "n1", Logger: slog.New(slog.DiscardHandler), State: c, Manager: c, MayAnswer: func() error { return nil },
			Voter: func(id cluster.NodeID) Voter { return fakeVoter{c, id} },
		}
		go c.checker.Run(t.Context())
		test(t, c)
	})
}

func (c *fakeCluster) Applied() uint64                    { return appliedIndex }
func (c *fakeCluster) AddWrongRead(quorum.Finding)        { c.isFound.Store(true) }
func (c *fakeCluster) ClearWrongRead(cluster.Incarnation) { c.isFound.Store(false) }

func (c *fakeCluster) Voters() quorum.Voters {
	return quorum.Voters{{Node: "n1", Number: 1}, {Node: "n2", Number: 1}, suspect}
}

func (c *fakeCluster) sendHints(about cluster.Incarnation, count int) {
	for range count {
		_ = c.checker.Hint(context.Background(), replica.Hint{Suspect: about, Read: replica.Read{Kind: c.kind}})
	}
}

// expectFinding waits until any pending check has run, and then checks whether the suspect was found to be wrong.
func (c *fakeCluster) expectFinding(t *testing.T, want bool) {
	t.Helper()
	time.Sleep(2 * lastRepeat)
	if got := c.isFound.Load(); got != want {
		t.Errorf("there is a finding: got %t, want %t", got, want)
	}
}

type fakeVoter struct {
	*fakeCluster
	id cluster.NodeID
}

func (v fakeVoter) Sample(ctx context.Context, _ replica.SampleRequest) (cluster.Sample, error) {
	wait.For(ctx, sampleTime)
	sample := cluster.Sample{Voter: cluster.Incarnation{Node: v.id, Number: 1}, Program: cluster.Program{Go: "go"}, Index: appliedIndex}
	if err := v.ownError.Load(); err != nil && v.id == v.checker.Self {
		return cluster.Sample{}, *err
	}
	if v.id != suspect.Node {
		return sample, nil
	}

	if v.isDown.Load() {
		<-ctx.Done()
	}
	if number, every := v.samples.Add(1), v.wrongEvery.Load(); every > 0 && number%every == 0 {
		sample.Digest[0]++
	}
	return sample, ctx.Err()
}

func TestThirdHintAboutAnIncarnationStartsACheck(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.wrongEvery.Store(1)
		c.sendHints(cluster.Incarnation{Node: suspect.Node, Number: 9}, hintsForCheck) // another incarnation, so they don't count
		c.sendHints(suspect, hintsForCheck-1)
		c.expectFinding(t, false)
		c.sendHints(suspect, 1)
		c.expectFinding(t, true)
	})
}

func TestIntermittentFaultIsReproduced(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.wrongEvery.Store(3)
		c.sendHints(suspect, hintsForCheck)
		c.expectFinding(t, true)
	})
}

func TestSilenceNeitherConvictsNorClears(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.wrongEvery.Store(1)
		c.isDown.Store(true)
		c.sendHints(suspect, hintsForCheck)
		c.expectFinding(t, false)
		c.isDown.Store(false)
		c.expectFinding(t, true)

		c.wrongEvery.Store(0)
		c.isDown.Store(true)
		c.expectFinding(t, true)
		c.isDown.Store(false)
		c.expectFinding(t, false)
	})
}

// After each round of samples, the checker pauses for restFactor (4) times as long as the round took.
func TestFloodOfFalseHintsTakesAFifthOfTheTime(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		const flood = time.Minute
		for began := time.Now(); time.Since(began) < flood; time.Sleep(10 * time.Millisecond) {
			c.sendHints(suspect, hintsForCheck)
		}
		if busy := time.Duration(c.samples.Load()) * sampleTime; busy == 0 || busy > flood/5 {
			t.Errorf("the suspect has computed samples for %v of %v", busy, flood)
		}
		c.expectFinding(t, false)
	})
}

func TestConcurrentChecksShareThatFifth(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		const flood = time.Minute
		for began := time.Now(); time.Since(began) < flood; time.Sleep(10 * time.Millisecond) {
			c.sendHints(cluster.Incarnation{Node: "n2", Number: 1}, hintsForCheck)
			c.sendHints(suspect, hintsForCheck)
		}
		if busy := time.Duration(c.samples.Load()) * sampleTime; busy == 0 || busy > flood/5+2*sampleTime { // the last rests are incomplete
			t.Errorf("the suspect has computed samples for %v of %v", busy, flood)
		}
		c.expectFinding(t, false)
	})
}

func TestFindingIsDroppedOnlyIfItsReadHasBecomeImpossible(t *testing.T) {
	for name, test := range map[string]struct {
		ownError error
		isKept   bool
	}{
		"the checker is busy":   {ownError: cluster.NewReplicaError(cluster.NotReady, cluster.ErrBusy), isKept: true},
		"the checker times out": {ownError: cluster.NewReplicaError(cluster.NotReady, context.DeadlineExceeded), isKept: true},
		"the log was compacted": {ownError: errNoResult},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *fakeCluster) {
				c.wrongEvery.Store(1)
				c.sendHints(suspect, hintsForCheck)
				c.expectFinding(t, true)

				c.isDown.Store(true)
				c.ownError.Store(&test.ownError)
				c.expectFinding(t, test.isKept)
			})
		})
	}
}

func TestInconclusiveExportIsGivenUpUnlessItWasWrong(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.kind = replica.ExportRead
		c.isDown.Store(true)
		c.sendHints(suspect, hintsForCheck)
		time.Sleep(time.Hour)
		if got := c.samples.Load(); got != 3 {
			t.Errorf("got %d exports in an hour, want 3", got)
		}

		c.isDown.Store(false)
		c.wrongEvery.Store(1)
		c.sendHints(suspect, hintsForCheck)
		c.expectFinding(t, true)

		c.isDown.Store(true)
		time.Sleep(time.Hour)
		c.expectFinding(t, true)
		c.wrongEvery.Store(0)
		c.isDown.Store(false)
		c.expectFinding(t, false)
	})
}

// hangingVoter never responds to a request for one kind of read.
type hangingVoter struct {
	Voter
	hangsOn replica.ReadKind
}

func (v hangingVoter) Sample(ctx context.Context, request replica.SampleRequest) (cluster.Sample, error) {
	if request.Read.Kind == v.hangsOn {
		<-ctx.Done()
		return cluster.Sample{}, ctx.Err()
	}
	return v.Voter.Sample(ctx, request)
}

// hang makes node hang on one kind of read. It must be called before the first hint.
func (c *fakeCluster) hang(node cluster.NodeID, kind replica.ReadKind) {
	c.checker.Voter = func(id cluster.NodeID) Voter {
		if id == node {
			return hangingVoter{fakeVoter{c, id}, kind}
		}
		return fakeVoter{c, id}
	}
}

func TestSilentSuspectDoesNotDelayTheCheckOfAnother(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.hang("n2", replica.SegmentRead)
		for number := range uint64(maxReads) {
			read := replica.Read{Kind: replica.SegmentRead, Segment: cluster.Segment{Number: number}}
			_ = c.checker.Hint(t.Context(), replica.Hint{Suspect: cluster.Incarnation{Node: "n2", Number: 1}, Read: read})
		}
		time.Sleep(time.Second)

		c.wrongEvery.Store(1)
		c.sendHints(suspect, hintsForCheck)
		time.Sleep(4 * time.Second)
		if !c.isFound.Load() {
			t.Error("there is no finding after 4s")
		}
	})
}

func TestSilentThirdVoterGetsLessTimeThanTheSuspect(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.hang("n2", c.kind)
		c.wrongEvery.Store(1)

		began := time.Now()
		r := c.checker.sampleAll(t.Context(), suspect, replica.SampleRequest{Read: replica.Read{Kind: c.kind}}, nil)
		if took, want := time.Since(began), 2*sampleTime+peerPatience; took != want || r.outcome != quorum.CheckInconclusive {
			t.Errorf("got the outcome %d after %v, want an inconclusive one after %v", r.outcome, took, want)
		}
	})
}
