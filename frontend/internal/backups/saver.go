package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/feature"
	"dems/internal/peer/confirm"
	"dems/quorum"
)

const (
	// HeadTimeout is how long a node may take to send the first part of its backup, which has only the log index and
	// the digest of the state.
	HeadTimeout = 2 * time.Second
	// PartTimeout is how long a node may take for each later part. It is long because, before it sends any data, the
	// node recomputes the digest of its state and syncs its city logs to disk.
	PartTimeout = 30 * time.Second
	// ConfirmTimeout is how long the voters may take to report their states.
	ConfirmTimeout = 3 * time.Second
)

// Backup describes a backup.
type Backup struct {
	ID       cluster.BackupID
	Node     cluster.NodeID // the node that provides the backup
	Agreeing int            // voters that report the same state at the same index, including Node
	Asked    int            // voters that were asked
}

// Saver streams backups from the nodes to clients. All its exported fields are required.
type Saver struct {
	Members *members.Tracker
	// LatestIndex returns a log index that covers every write that was acknowledged before the call.
	LatestIndex func(ctx context.Context) (uint64, error)
	// StrikesOf returns how many wrong answers in a row an incarnation of a node has given.
	StrikesOf func(id cluster.NodeID, incarnation uint64) int
	Workers   *work.Group
	Logger    *slog.Logger

	last atomic.Pointer[members.Node] // the node that provided the last backup, even an incomplete one
}

// Backup implements frontend.Core.Backup.
func (s *Saver) Backup(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return s.save(ctx, true, begin)
}

// BackupState implements frontend.Core.BackupState.
func (s *Saver) BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return s.save(ctx, false, begin)
}

// save asks one node after another for a backup. It passes a backup on only if a majority of the voters report that
// they had the same state at the same index.
func (s *Saver) save(ctx context.Context, withHistory bool, begin func(Backup) (io.Writer, error)) error {
	ctx, cancel := s.Workers.Bind(ctx)
	defer cancel()

	index, err := s.LatestIndex(ctx)
	if err == nil && !withHistory && !feature.Has(s.Members.View().Level(), feature.History) {
		return dems.Errorf(dems.UpgradeRequired, "At feature level 1, every backup includes the city logs. "+
			"Take a backup with the history, or run demsctl cluster upgrade --yes.")
	}
	if err == nil {
		err = s.backupSince(ctx, index, withHistory, begin)
	}
	if err != nil && s.Workers.Stopping() {
		return dems.Errorf(dems.Unavailable, "The front end is shutting down. Try another front end.")
	}
	return err
}

// backupSince asks one node after another for a backup of the state at index or later. Once a node has sent data, no
// other node is tried, because the client has already received part of that backup.
func (s *Saver) backupSince(ctx context.Context, index uint64, withHistory bool,
	begin func(Backup) (io.Writer, error)) error {
	view, code := s.Members.View(), dems.Unavailable
	var failures []string
	for _, n := range s.bySuitability(view) {
		attempt := &backupAttempt{view: view, from: n, minIndex: index, withHistory: withHistory, begin: begin}
		err := attempt.run(ctx)
		if attempt.begun {
			s.last.Store(n)
		}
		if attempt.begun || ctx.Err() != nil {
			return err
		}
		s.Logger.Warn("a node could not provide a backup", "node", n.Name(), "index", index, "error", err)
		failures = append(failures, fmt.Sprintf("%s: %v", n.Name(), err))
		if errors.Is(err, errDisagree) {
			code = dems.NoMajority
		}
	}
	return dems.Errorf(code, "No node could provide a backup that a majority confirms (%s).", strings.Join(failures, "; "))
}

// bySuitability returns the voters in the order in which they are asked for a backup: first followers without strikes,
// then the leader, then nodes with strikes or with gaps in their history, then unreachable ones. Within each group, the
// node that provided the last backup comes last. If that backup was interrupted, the client's retry then gets another
// node.
func (s *Saver) bySuitability(view *members.View) []*members.Node {
	last := s.last.Load()
	weight := func(n *members.Node) int {
		weight := 0
		if n == last {
			weight = 1
		}
		peer := n.Peer()
		switch {
		case !peer.Answers:
			weight += 6
		case s.StrikesOf(peer.ID, peer.Status.Incarnation) > 0 || len(peer.Status.Gaps) > 0:
			weight += 4
		case n == view.Leader:
			weight += 2
		}
		return weight
	}
	voters := slices.Clone(view.Voters)
	slices.SortStableFunc(voters, func(a, b *members.Node) int { return cmp.Compare(weight(a), weight(b)) })
	return voters
}

// backupAttempt is one attempt to stream a backup from one node.
type backupAttempt struct {
	view        *members.View
	from        *members.Node
	minIndex    uint64
	withHistory bool
	begin       func(Backup) (io.Writer, error)
	backup      Backup    // set from the first part; Asked is 0 until then
	begun       bool      // begin was called
	to          io.Writer // what begin has returned
}

var (
	errDisagree = errors.New("its state differs from the majority's")
	errSlow     = errors.New("it takes too long")
)

// run requests the backup from a.from, and passes its parts to take.
func (a *backupAttempt) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slow := time.AfterFunc(HeadTimeout, func() { cancel(errSlow) })
	defer slow.Stop()

	ask := a.from.Replica.Backup
	if !a.withHistory {
		ask = a.from.Replica.BackupState
	}

	err := ask(ctx, a.minIndex, func(part cluster.BackupPart) error {
		slow.Stop() // time spent in take, such as waiting for a slow client, does not count against the node
		defer slow.Reset(PartTimeout)
		return a.take(ctx, part)
	})
	if err != nil && errors.Is(context.Cause(ctx), errSlow) {
		return errSlow
	}
	if err == nil && !a.begun {
		return errors.New("it has sent nothing")
	}
	return err
}

// take handles one part of the backup. The first part has only the index and the digest of the state, which a majority
// must confirm. The data of all later parts is written to the client.
func (a *backupAttempt) take(ctx context.Context, part cluster.BackupPart) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if a.backup.Asked == 0 {
		if part.ID.Index < a.minIndex {
			return fmt.Errorf("its backup is of index %d", part.ID.Index)
		}
		a.backup = Backup{ID: part.ID, Node: a.from.Name(), Asked: len(a.view.Voters)}
		return a.confirm(ctx)
	}
	if !a.begun {
		a.begun = true
		var err error
		if a.to, err = a.begin(a.backup); err != nil {
			return err
		}
	}
	_, err := a.to.Write(part.Data)
	return err
}

// confirm asks all voters for their state at the index of the backup, until a majority reports the
// same state.
func (a *backupAttempt) confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ConfirmTimeout)
	defer cancel()

	voters := make([]confirm.Voter, len(a.view.Voters))
	for i, n := range a.view.Voters {
		voters[i] = n.Replica
	}

	id, asked := a.backup.ID, a.backup.Asked
	count := quorum.NewDigestCount(id.Digest, asked)
	decided, problems := confirm.Majority(ctx, count, voters, id.Index, confirm.NotReady)
	a.backup.Agreeing = count.Same()

	if other, having := count.Contradicted(); having > 0 {
		return fmt.Errorf("%w: at index %d it has %s, and %d of %d have %s",
			errDisagree, id.Index, id.Digest, having, asked, other)
	}
	if decided {
		return nil
	}
	if count.Disputed() {
		return fmt.Errorf("%w: only %d of %d have it at index %d", errDisagree, count.Same(), asked, id.Index)
	}
	return fmt.Errorf("only %d of %d confirm its state at index %d: %w", count.Same(), asked, id.Index, problems)
}
