package stopwatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
)

// expiryInterval is how often a follower checks whether something is due.
const expiryInterval = 250 * time.Millisecond

// taskID identifies a task. If the task is an entry, it also recognises that entry when it is applied.
type taskID struct {
	kind            cluster.EntryKind // 0 for a request for the commit index
	session, number uint64            // of a batch, whose bytes the leader changes
	digest          cluster.Digest    // of a registration or a verdict
}

// idOf returns the ID of the task to execute entry, which has the given kind. session and number are those of a batch.
func idOf(kind cluster.EntryKind, session, number uint64, entry []byte) taskID {
	switch kind {
	case cluster.BatchEntry:
		return taskID{kind: kind, session: session, number: number}
	case cluster.TimeEntry: // only the leader chooses its content
		return taskID{kind: kind}
	case cluster.VerdictEntry: // each repetition has a new time, and perhaps new evidence
		decoded, _ := cluster.DecodeEntry(entry) // this node has encoded or applied it
		verdict := &decoded.Verdict
		return taskID{kind: kind, digest: cluster.DigestOf(fmt.Appendln(nil, verdict.By, verdict.Node, verdict.Incarnation, verdict.Right))}
	}
	return taskID{kind: kind, digest: cluster.DigestOf(entry)}
}

// Executed stops the timers that are waiting for entry, which this node has applied with the result applied.
func (j *Judge) Executed(entry []byte, applied fsm.Applied) {
	if !j.timing.Load() {
		return
	}
	id := idOf(applied.Kind, applied.Session, applied.Batch, entry)

	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.timers {
		if t.id == id {
			t.finish(applied.Refused)
		}
	}
}

// TimeWrite implements cluster.LeaderJudge for the front end owner. decoded is the decoded entry. The caller must have
// checked that a correct leader accepts it.
func (j *Judge) TimeWrite(ctx context.Context, owner string, entry []byte, decoded *cluster.Entry) error {
	t, err := j.start(task{
		id: idOf(decoded.Kind, decoded.Batch.Session, decoded.Batch.Number, entry), charge: cluster.FailsWrite,
		owner: owner, mayBeUnderWay: true, bytes: len(entry), ask: proposing(entry),
	})
	if err != nil {
		return err
	}
	return t.await(ctx)
}

// proposing returns the request to have entry executed.
func proposing(entry []byte) func(context.Context, cluster.Replica) error {
	return func(ctx context.Context, leader cluster.Replica) error {
		_, err := leader.Propose(ctx, entry)
		return err
	}
}

// askForIndex asks leader for its commit index, for which it has to commit an entry.
func askForIndex(ctx context.Context, leader cluster.Replica) error {
	_, err := leader.ReadIndex(ctx)
	return err
}

// await returns nil when the entry of t has been executed. If the state machine has rejected it, the error is a
// BadRequest, like the leader's.
func (t *timer) await(ctx context.Context) error {
	select {
	case <-t.done:
	case <-t.stopped:
	case <-ctx.Done():
	}

	switch {
	case !wait.IsClosed(t.done):
		return errNotExecuted
	case t.refusal != "":
		return cluster.NewReplicaError(cluster.BadRequest, errors.New(t.refusal))
	}
	return nil
}

// ProposeVerdict sends entry, this node's verdict, to the leader, and returns when this node has executed it. It fails
// unless this node is a follower. After an UnknownOutcome, the verdict is still being sent and timed.
func (j *Judge) ProposeVerdict(ctx context.Context, entry []byte) error {
	t, err := j.start(task{id: idOf(cluster.VerdictEntry, 0, 0, entry), charge: cluster.FailsVerdict, ask: proposing(entry)})
	if err != nil {
		return err
	}
	return t.await(ctx)
}

// TimeLeaderIndex times a request to the leader for its commit index. A node that doesn't get it cannot become ready,
// and cannot recognise a front end's new session.
func (j *Judge) TimeLeaderIndex() {
	// After an error, there is no leader to judge.
	_, _ = j.start(task{charge: cluster.FailsIndex, ask: askForIndex, isOnlyAQuestion: true})
}

// watchExpiries times whatever is due, such as the expiry of a hold, until the node stops. No front end notices if the
// leader fails to propose a time entry.
func (j *Judge) watchExpiries() {
	for ctx := j.config.Work; wait.For(ctx, expiryInterval); {
		if _, isFollower := j.config.Raft.Member().Following(); !isFollower {
			continue
		}
		due, found := j.config.State.NextDue()
		if !found || !j.hasPassed(ctx, due) {
			continue
		}
		if j.config.AwaitFounders(ctx, cluster.TimeEntry) != nil { // the leader has to wait, too
			continue
		}

		_, _ = j.start(task{ // after an error, the next round tries again
			id: idOf(cluster.TimeEntry, 0, 0, nil), charge: cluster.FailsExpiry,
			ask: askForIndex, // there is nothing to relay, but conclude needs to know whether the leader has stalled
			isObsolete: func() bool { // the time in a batch does the same as a time entry
				next, found := j.config.State.NextDue()
				return !found || !next.Equal(due)
			},
		})
	}
}

// hasPassed reports whether a majority of the voters' clocks has reached due, as the leader requires. This node's own
// clock is read first, so that the peers are rarely asked.
func (j *Judge) hasPassed(ctx context.Context, due time.Time) bool {
	if j.config.Clock.Now().Before(due) {
		return false
	}

	var voters []cluster.NodeID
	for _, voter := range j.config.State.Voters() {
		voters = append(voters, voter.Node)
	}
	now, err := j.config.Clock.Confirm(ctx, voters)
	return err == nil && !now.AtLeast.Before(due)
}
