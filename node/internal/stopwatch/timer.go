package stopwatch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

const (
	// readInterval is how often a timer reads its stopwatch.
	readInterval = 25 * time.Millisecond
	// attemptPause is the pause between two attempts to have the leader carry out a task. A correct leader can reject one
	// attempt, for example during a handover, and must not be blamed if nobody asks it again.
	attemptPause = 50 * time.Millisecond
	// timerLife is how long a timer runs at most, on fast disks. By then, its complaint has found no majority.
	timerLife = 10 * time.Second
	// maxTimers limits the timers of one owner in one term, so that a faulty front end can neither fill the memory nor
	// displace the writes of other front ends.
	maxTimers = 4
)

var (
	errNotFollowing = cluster.NewReplicaError(cluster.NotApplied, errors.New("this node is not a voting member that follows a leader"))
	errNotExecuted  = cluster.NewReplicaError(cluster.UnknownOutcome, errors.New("the leader has not had the write executed"))
)

// task is something that a correct leader carries out promptly.
type task struct {
	id     taskID
	charge cluster.Charge // if the leader doesn't
	owner  string         // the front end that has asked for it; "" for this node
	// mayBeUnderWay says that the leader has probably received the task from somebody else.
	mayBeUnderWay bool
	bytes         int // the size of its entry

	// ask asks leader once. Its success proves nothing, unless isOnlyAQuestion is set. The task is done when
	// Judge.Executed sees its entry, or when isObsolete, which may be nil, returns true.
	ask             func(ctx context.Context, leader cluster.Replica) error
	isOnlyAQuestion bool
	isObsolete      func() bool
}

// timer times one task under one leader.
type timer struct {
	task
	leader cluster.Suspicion

	finishing sync.Once
	done      chan struct{} // closed when this node has seen the task done
	refusal   string        // why the state machine has rejected the task's entry; set before done is closed
	stopped   chan struct{} // closed when the task is done, the term is over, or the timer has given up

	responded chan struct{} // closed when the last attempt has returned
	wasHeldUp bool          // the leader was slow or too busy for an attempt; set before responded is closed
}

func (t *timer) finish(refusal string) {
	t.finishing.Do(func() {
		t.refusal = refusal
		close(t.done)
	})
}

// start returns the timer of task under the current leader, and starts it unless it is running.
func (j *Judge) start(task task) (*timer, error) {
	leader, isFollower := j.config.Raft.Member().Following()
	if !isFollower || !j.config.State.Voters().Has(j.config.Self) {
		return nil, errNotFollowing
	}
	if !j.config.IsReady() && !task.isOnlyAQuestion { // it would see the result late, whatever the leader does
		return nil, cluster.NewReplicaError(cluster.NotApplied, lifecycle.ErrCatchingUp)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	owned := 0
	for _, running := range j.timers {
		if running.leader == leader && running.id == task.id {
			return running, nil
		}
		if running.leader == leader && running.owner == task.owner {
			owned++
		}
	}
	if owned >= maxTimers {
		return nil, cluster.NewReplicaError(cluster.NotApplied, cluster.ErrBusy)
	}

	t := &timer{
		task: task, leader: leader,
		done: make(chan struct{}), stopped: make(chan struct{}), responded: make(chan struct{}),
	}
	if !j.goLocked(func() { j.run(t) }) {
		return nil, cluster.NewReplicaError(cluster.NotApplied, cluster.ErrStopping)
	}
	j.timers = append(j.timers, t)
	j.timing.Store(true)
	return t, nil
}

// run is the life of t.
func (j *Judge) run(t *timer) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(j.config.Work)
	defer cancel()
	defer j.remove(t)

	if t.mayBeUnderWay {
		j.awaitOriginal(ctx, t)
	}

	// The stopwatch starts only now, because a faulty front end may never have sent the write to the leader.
	watch := quorum.Stopwatch{Started: time.Now(), Tolerance: j.config.Tolerance}
	attempts.Go(func() { j.insist(ctx, t) })
	delay, hasTermEnded := j.measure(ctx, t, &watch)
	close(t.stopped)

	if hasTermEnded && delay.Excess >= quorum.FailureMargin {
		j.conclude(ctx, t)
	}
}

// awaitOriginal gives the front end's own request its allowance, if that is long. On slow disks or links, a duplicate
// entry would delay the next batch. The allowance is read again and again, because what caused it may be over.
func (j *Judge) awaitOriginal(ctx context.Context, t *timer) {
	for began := time.Now(); !wait.IsClosed(t.done); {
		allowance := j.effort(t, t.leader.Leader).Allowance()
		isLong := allowance >= quorum.SlowMargin
		if !isLong || time.Since(began) >= min(allowance, j.timerLife()) || !wait.Signal(t.done).Wait(ctx, readInterval) {
			return
		}
	}
}

func (j *Judge) remove(t *timer) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.timers = slices.DeleteFunc(j.timers, func(running *timer) bool { return running == t })
	j.timing.Store(len(j.timers) > 0)
}

func (j *Judge) timerLife() time.Duration {
	return j.config.Raft.Member().Patience(timerLife + j.config.Tolerance)
}

// effort returns this node's current effort for the task of t, if leader carries it out.
func (j *Judge) effort(t *timer, leader cluster.NodeID) quorum.Effort {
	effort := j.config.Raft.Member().Effort()
	effort.RoundTrip = j.config.Peers.RoundTrip(leader)
	effort.Bytes = t.bytes
	return effort
}

// insist gives the task of t to its leader again and again, until the leader accepts it or t has stopped.
func (j *Judge) insist(ctx context.Context, t *timer) {
	defer close(t.responded)
	for !wait.IsClosed(t.done) && !wait.IsClosed(t.stopped) {
		began := time.Now()
		err := j.attempt(ctx, t, t.leader.Leader)
		// Only the text of an error crosses the network.
		isBusy := err != nil && strings.Contains(err.Error(), cluster.ErrBusy.Error())
		t.wasHeldUp = t.wasHeldUp || isBusy || time.Since(began) >= stallTime

		if err == nil || !wait.Signal(t.done).Wait(ctx, attemptPause) {
			return
		}
	}
}

// attempt asks the node leader once to carry out the task of t, and returns its error.
func (j *Judge) attempt(ctx context.Context, t *timer, leader cluster.NodeID) error {
	peer := j.config.Peers.Peer(leader)
	if peer == nil {
		return cluster.ErrNoLeader
	}

	err := t.ask(ctx, peer)
	if err == nil && t.isOnlyAQuestion {
		t.finish("")
	}
	return err
}

// isDone reports whether this node has seen the task of t done.
func (t *timer) isDone() bool {
	if t.isObsolete != nil && t.isObsolete() {
		t.finish("")
	}
	return wait.IsClosed(t.done)
}

// measure records the delay of t as evidence, until t has to stop. It returns the last delay.
func (j *Judge) measure(ctx context.Context, t *timer, watch *quorum.Stopwatch) (delay quorum.Delay, hasTermEnded bool) {
	for read, next := time.Now(), t.done; wait.Signal(next).Wait(ctx, readInterval); {
		member := j.config.Raft.Member()
		if leader, isFollower := member.Following(); !isFollower || leader != t.leader {
			return delay, true
		}
		if member.InstalledSince(watch.Started) { // this node is far behind, and may never see the entry
			return delay, false
		}

		isDone := t.isDone()
		effort := j.effort(t, t.leader.Leader)
		effort.Pause = max(0, time.Since(read)-readInterval)
		read = time.Now()
		delay = watch.Read(read, effort)

		switch {
		case !isDone:
			j.addEvidence(t, delay, func(evidence *quorum.Complaints) { evidence.Waiting(t.charge, delay, read) })
		case t.charge != cluster.FailsWrite: // no customer has waited for it
			return delay, false
		case wait.IsClosed(t.responded) || delay.Excess >= quorum.SlowMargin:
			j.addEvidence(t, delay, func(evidence *quorum.Complaints) {
				evidence.Executed(watch.Started, delay, member.LastIndex(), read)
			})
			return delay, false
		default:
			// What was executed is the front end's original, which had a head start of unknown length. Only the response
			// to this node's copy shows how long the leader takes.
			next = t.responded
		}
		if read.Sub(watch.Started) >= j.timerLife() {
			break
		}
	}
	return delay, false
}

// addEvidence calls add with the evidence against the leader of t. delay is that of t.
func (j *Judge) addEvidence(t *timer, delay quorum.Delay, add func(*quorum.Complaints)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	add(j.evidenceLocked(t.leader))
	if delay.Excess >= quorum.SlowMargin {
		j.wake.Set()
	}
}
