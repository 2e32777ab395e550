package stopwatch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/internal/wait"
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
	// hangLimit is how long a call must have been open before it counts as hanging, and not as stalled.
	hangLimit = 5 * time.Second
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
	attempt       func(ctx context.Context, leader replica.Server) progress // asks leader once
}

// progress is what one attempt has shown about a task.
type progress int

const (
	pending progress = iota // the leader has to be asked again
	claimed                 // the leader says that it is done, which only Judge.Executed can confirm
	proven                  // it is done
)

// timer times one task under one leader.
type timer struct {
	task
	leader cluster.Suspicion

	finishing sync.Once
	done      chan struct{} // closed when this node has seen the task done
	refusal   string        // why the state machine has rejected the task's entry; set before done is closed
	stopped   chan struct{} // closed when the task is done, the term is over, or the timer has given up

	responded    chan struct{} // closed when the first attempt has returned
	responseTime time.Duration // of that attempt; set before responded is closed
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

	// On slow disks, a duplicate entry would delay the next batch. So the original gets its time first.
	if allowance := j.effort(t.leader.Leader).Allowance(); t.mayBeUnderWay && allowance >= quorum.SlowMargin {
		wait.Signal(t.done).Wait(ctx, allowance)
	}

	// The stopwatch starts only now, because a faulty front end may never have sent the write to the leader.
	watch := quorum.Stopwatch{Started: time.Now(), Tolerance: j.config.Tolerance}
	attempts.Go(func() { j.insist(ctx, t) })
	delay, hasTermEnded := j.measure(ctx, t, &watch)
	close(t.stopped)

	if hasTermEnded && delay.Excess >= quorum.FailureMargin {
		j.conclude(ctx, t, watch.Started)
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

// effort returns this node's current effort for a write through leader.
func (j *Judge) effort(leader cluster.NodeID) quorum.Effort {
	effort := j.config.Raft.Member().Effort()
	effort.RoundTrip = j.config.Peers.RoundTrip(leader)
	return effort
}

// insist gives the task of t to its leader again and again, until the leader accepts it or t has stopped.
func (j *Judge) insist(ctx context.Context, t *timer) {
	for isFirst := true; !isClosed(t.done) && !isClosed(t.stopped); isFirst = false {
		began := time.Now()
		shown := pending
		if leader := j.config.Peers.Server(t.leader.Leader); leader != nil {
			shown = t.attempt(ctx, leader)
		}
		if isFirst {
			t.responseTime = time.Since(began)
			close(t.responded)
		}

		if shown == proven {
			t.finish("")
		}
		if shown != pending || !wait.Signal(t.stopped).Wait(ctx, attemptPause) {
			return
		}
	}
}

// measure records the delay of t as evidence, until t has to stop. It returns the last delay.
func (j *Judge) measure(ctx context.Context, t *timer, watch *quorum.Stopwatch) (delay quorum.Delay, hasTermEnded bool) {
	for read := time.Now(); wait.Signal(t.done).Wait(ctx, readInterval); {
		if leader, isFollower := j.config.Raft.Member().Following(); !isFollower || leader != t.leader {
			return delay, true
		}

		isDone := isClosed(t.done)
		effort := j.effort(t.leader.Leader)
		effort.Pause = max(0, time.Since(read)-readInterval)
		read = time.Now()
		delay = watch.Read(read, effort)

		j.mu.Lock()
		if evidence := j.evidenceLocked(t.leader); !isDone {
			evidence.Waiting(t.charge, delay, read)
		} else if t.charge == cluster.FailsWrite { // only these delays are waits of customers
			evidence.Executed(watch.Started, delay, read)
		}
		j.mu.Unlock()

		if delay.Excess >= quorum.SlowMargin {
			j.wake.Set()
		}
		if isDone || read.Sub(watch.Started) >= j.timerLife() {
			break
		}
	}
	return delay, false
}

// conclude finds out what the end of the term of t has shown, given that the task of t was overdue. began is when the
// leader got that task.
func (j *Judge) conclude(ctx context.Context, t *timer, began time.Time) {
	if !j.isCured(ctx, t) {
		return
	}
	j.mu.Lock()
	j.deposals.Conclude(t.leader, cluster.Cured)
	j.mu.Unlock()

	// A leader that responded promptly was running, and didn't do its work. One that never responds hangs. In between, it
	// has stalled once, which any machine can do.
	wait.Signal(t.responded).Wait(ctx, time.Until(began.Add(hangLimit+j.config.Tolerance)))
	hasStalled := isClosed(t.responded) && t.responseTime >= quorum.FailureMargin/2
	if hasStalled {
		return
	}

	// A node that doesn't respond at all may be frozen or cut off. One of an older version cannot report its restart,
	// so its problem would never clear.
	if _, err := j.ask(ctx, t.leader.Leader, cluster.Complaint{}); err != nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.deposals.Conclude(t.leader, cluster.ProvenFaulty)
}

// isCured reports whether a later leader gets the task of t done promptly. A slow success is no cure: if all nodes
// delayed writes, each deposal would then justify the next.
func (j *Judge) isCured(ctx context.Context, t *timer) bool {
	member := j.config.Raft.Member()
	ctx, cancel := context.WithTimeout(ctx, j.timerLife())
	defer cancel()

	term, watch := member.Term(), quorum.Stopwatch{Started: time.Now()}
	for wait.Signal(t.done).Wait(ctx, readInterval) {
		leader := member.Leader()
		if leader == "" || member.Term() != term {
			term = member.Term()
			watch = quorum.Stopwatch{Started: time.Now()}
		}

		delay := watch.Read(time.Now(), j.effort(leader))
		if isClosed(t.done) {
			return delay.Excess < quorum.FailureMargin && leader != t.leader.Leader
		}
	}
	return false
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
