package readcheck

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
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
	kind    cluster.ReadKind // of the reads in hints

	wrongEvery   atomic.Int64          // the suspect gets every nth sample wrong; 0 means none
	isDown       atomic.Bool           // the suspect doesn't respond
	ownError     atomic.Pointer[error] // if set, the checker's own samples fail with it
	samples      atomic.Int64          // that the suspect was asked for
	isFound      atomic.Bool           // the manager has a finding against the suspect
	foundAt      atomic.Uint64         // the index of that finding
	isCatchingUp atomic.Bool           // the checker's node may not answer
}

func withCluster(t *testing.T, test func(t *testing.T, c *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{kind: cluster.QueryRead}
		c.checker = &Checker{
			Self: "n1", Logger: slog.New(slog.DiscardHandler), State: c, Manager: c, MayAnswer: c.mayAnswer,
			Voter: func(id cluster.NodeID) Voter { return fakeVoter{c, id} },
		}
		go c.checker.Run(t.Context())
		test(t, c)
	})
}

func (c *fakeCluster) Applied() uint64                    { return appliedIndex }
func (c *fakeCluster) ClearWrongRead(cluster.Incarnation) { c.isFound.Store(false) }

func (c *fakeCluster) AddWrongRead(finding quorum.Finding) {
	c.foundAt.Store(finding.Index)
	c.isFound.Store(true)
}

func (c *fakeCluster) Voters() quorum.Voters {
	return quorum.Voters{{Node: "n1", Number: 1}, {Node: "n2", Number: 1}, suspect}
}

func (c *fakeCluster) mayAnswer() error {
	if c.isCatchingUp.Load() {
		return errors.New("the node is catching up")
	}
	return nil
}

func (c *fakeCluster) sendHints(about cluster.Incarnation, count int) {
	for range count {
		_ = c.checker.Hint(context.Background(), cluster.Hint{Suspect: about, Read: cluster.Read{Kind: c.kind}})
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

func (v fakeVoter) Sample(ctx context.Context, _ cluster.SampleRequest) (cluster.Sample, error) {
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
		if got := c.foundAt.Load(); got != appliedIndex {
			t.Errorf("the finding has the index %d, want %d", got, appliedIndex)
		}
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
		c.kind = cluster.ExportRead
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
	hangsOn cluster.ReadKind
}

func (v hangingVoter) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	if request.Read.Kind == v.hangsOn {
		<-ctx.Done()
		return cluster.Sample{}, ctx.Err()
	}
	return v.Voter.Sample(ctx, request)
}

// hang makes node hang on one kind of read. It must be called before the first hint.
func (c *fakeCluster) hang(node cluster.NodeID, kind cluster.ReadKind) {
	c.checker.Voter = func(id cluster.NodeID) Voter {
		if id == node {
			return hangingVoter{fakeVoter{c, id}, kind}
		}
		return fakeVoter{c, id}
	}
}

func TestSilentSuspectDoesNotDelayTheCheckOfAnother(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.hang("n2", cluster.SegmentRead)
		for number := range uint64(maxReads) {
			read := cluster.Read{Kind: cluster.SegmentRead, Segment: cluster.Segment{Number: number}}
			_ = c.checker.Hint(t.Context(), cluster.Hint{Suspect: cluster.Incarnation{Node: "n2", Number: 1}, Read: read})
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
		r := c.checker.sampleAll(t.Context(), suspect, cluster.SampleRequest{Read: cluster.Read{Kind: c.kind}}, nil)
		if took, want := time.Since(began), 2*sampleTime+peerPatience; took != want || r.outcome != quorum.CheckInconclusive {
			t.Errorf("got the outcome %d after %v, want an inconclusive one after %v", r.outcome, took, want)
		}
	})
}

// alteredVoter changes the samples of another voter.
type alteredVoter struct {
	Voter
	alter func(sample *cluster.Sample, request cluster.SampleRequest)
}

func (v alteredVoter) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	sample, err := v.Voter.Sample(ctx, request)
	v.alter(&sample, request)
	return sample, err
}

// alter changes the samples of node. It must be called before the first hint.
func (c *fakeCluster) alter(node cluster.NodeID, alter func(*cluster.Sample, cluster.SampleRequest)) {
	others := c.checker.Voter
	c.checker.Voter = func(id cluster.NodeID) Voter {
		if id == node {
			return alteredVoter{others(id), alter}
		}
		return others(id)
	}
}

func TestSampleCountsOnlyForTheVoterThatWasAsked(t *testing.T) {
	for name, test := range map[string]struct {
		asked   cluster.NodeID
		claimed cluster.Incarnation
	}{
		"the suspect has been replaced":      {asked: "n3", claimed: cluster.Incarnation{Node: "n3", Number: 2}},
		"another node has its address":       {asked: "n3", claimed: cluster.Incarnation{Node: "n2", Number: 1}},
		"the third voter poses as this node": {asked: "n2", claimed: cluster.Incarnation{Node: "n1", Number: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *fakeCluster) {
				c.alter(test.asked, func(sample *cluster.Sample, _ cluster.SampleRequest) { sample.Voter = test.claimed })
				c.wrongEvery.Store(1)

				r := c.checker.sampleAll(t.Context(), suspect, cluster.SampleRequest{}, nil)
				if len(r.all) != 2 || r.outcome != quorum.CheckInconclusive {
					t.Errorf("got the outcome %d from %+v, want an inconclusive one from the two other voters", r.outcome, r.all)
				}
			})
		})
	}
}

func TestPeriodDoublesWhileTheNodesMissEachOther(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		var periods []int64
		c.alter(suspect.Node, func(sample *cluster.Sample, request cluster.SampleRequest) {
			periods = append(periods, request.Period.Milliseconds())
			sample.Index++
		})

		outcome, _ := c.checker.checkRead(t.Context(), suspect, cluster.Read{})
		want := []int64{25, 50, 100, 200, 400, 800, 800, 800} // up to lastPeriod, for maxMisses rounds
		if outcome != quorum.CheckInconclusive || !slices.Equal(periods, want) {
			t.Errorf("got the outcome %d after the periods %v, want an inconclusive one after %v", outcome, periods, want)
		}
	})
}

func TestTwoWrongSamplesConvictNobody(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.alter(suspect.Node, func(sample *cluster.Sample, _ cluster.SampleRequest) {
			if c.samples.Load() <= 2 {
				sample.Digest[0]++
			}
		})
		if outcome, _ := c.checker.checkRead(t.Context(), suspect, cluster.Read{}); outcome != quorum.CheckCleared {
			t.Errorf("got the outcome %d, want the suspect to be cleared", outcome)
		}
	})
}

func TestNodeChecksNeitherItselfNorWhileCatchingUp(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.sendHints(cluster.Incarnation{Node: c.checker.Self, Number: 1}, hintsForCheck)
		time.Sleep(time.Minute)
		c.isCatchingUp.Store(true)
		c.wrongEvery.Store(1)
		c.sendHints(suspect, hintsForCheck)
		time.Sleep(time.Minute)
		if got := c.samples.Load(); got != 0 {
			t.Errorf("got %d samples, want none", got)
		}

		c.isCatchingUp.Store(false)
		c.expectFinding(t, true)
	})
}

func TestFailureWhileCatchingUpClearsNobody(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.isDown.Store(true)
		c.isCatchingUp.Store(true)
		c.ownError.Store(new(c.mayAnswer()))
		if outcome, _ := c.checker.checkRead(t.Context(), suspect, cluster.Read{}); outcome != quorum.CheckInconclusive {
			t.Errorf("got the outcome %d, want an inconclusive one", outcome)
		}
	})
}
