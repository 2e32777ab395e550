package frontend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/confirm"
	"dems/internal/feature"
	"dems/internal/replica"
	"dems/quorum"
)

const (
	// headTimeout is how long a node may take until it names the index and the state of its backup.
	headTimeout = 2 * time.Second
	// partTimeout is how long a node may take for each part of a backup. Before the first, it
	// computes the digest of its state again and syncs its city logs to disk.
	partTimeout = 30 * time.Second
	// confirmTimeout is how long the voters may take to report their states.
	confirmTimeout = 3 * time.Second
)

// Backup describes a backup.
type Backup struct {
	ID       cluster.BackupID
	Node     cluster.NodeID // gives the backup
	Agreeing int            // voters that report the same state at the same index, including Node
	Asked    int            // voters that were asked
}

// Backup implements Cluster. It asks one node after another for a backup. It passes a backup on
// only if a majority of the voters report that they had the same state at the same index.
func (c *Core) Backup(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return c.backup(ctx, true, begin)
}

// StateSaver is a Cluster that gives backups without history. Core implements it.
type StateSaver interface {
	// BackupState is Cluster.Backup without the sealed segments and the records of level 1. At level 1,
	// where city logs are part of the state, the error is UpgradeRequired.
	BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error
}

var _ StateSaver = (*Core)(nil)

// BackupState implements StateSaver.
func (c *Core) BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error {
	return c.backup(ctx, false, begin)
}

func (c *Core) backup(ctx context.Context, withHistory bool, begin func(Backup) (io.Writer, error)) error {
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()

	index, err := c.latestIndex(ctx)
	if err == nil && !withHistory && !feature.Has(c.Standing().Level, feature.History) {
		return dems.Errorf(dems.UpgradeRequired, "At level 1 every backup has the city logs; save one with history, "+
			"or run demsctl cluster upgrade --yes.")
	}
	if err == nil {
		err = c.backupSince(ctx, index, withHistory, begin)
	}
	if err != nil && c.workers.ctx.Err() != nil {
		return dems.Errorf(dems.Unavailable, "The front end is stopping; ask another one.")
	}
	return err
}

// latestIndex has a read ordered through the log and returns its index. Every write that was
// acknowledged before the call, through any front end, has a lower one.
func (c *Core) latestIndex(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	cities, known := c.Cities(ctx)
	if !known {
		return 0, &dems.Error{Code: dems.Unavailable}
	}
	reply, err := c.readInOrder(ctx, anyRead(cities))
	return reply.Sequence, err
}

// backupSince asks one node after another for a backup of an index or a later one, until one has
// begun to give it.
func (c *Core) backupSince(ctx context.Context, index uint64, withHistory bool,
	begin func(Backup) (io.Writer, error)) error {
	view, code := c.members.view(), dems.Unavailable
	var failures []string
	for _, n := range c.bySuitability(view) {
		attempt := &backupAttempt{core: c, view: view, from: n, minIndex: index, withHistory: withHistory, begin: begin}
		err := attempt.run(ctx)
		if attempt.begun {
			c.lastBackup.Store(n)
		}
		if attempt.begun || ctx.Err() != nil {
			return err
		}
		c.logger.Warn("a node gives no backup", "node", n.name(), "index", index, "error", err)
		failures = append(failures, fmt.Sprintf("%s: %v", n.name(), err))
		if errors.Is(err, errDisagree) {
			code = dems.NoMajority
		}
	}
	return dems.Errorf(code, "No node gives a backup that a majority confirms (%s).", strings.Join(failures, "; "))
}

// bySuitability returns the voters in the order in which they are asked for a backup: first
// followers without strikes, then the leader, then nodes with strikes or without all history, then
// unreachable ones. Among equals, the node that gave the last backup comes last: a client whose backup
// broke off asks again, and should get it from another node.
func (c *Core) bySuitability(view *view) []*node {
	last := c.lastBackup.Load()
	weight := func(n *node) int {
		weight := 0
		if n == last {
			weight = 1
		}
		peer := n.peer()
		switch {
		case !peer.Answers:
			weight += 6
		case c.judge.strikesOf(peer.ID, peer.Status.Incarnation) > 0 || len(peer.Status.Gaps) > 0:
			weight += 4
		case n == view.leader:
			weight += 2
		}
		return weight
	}
	voters := slices.Clone(view.voters)
	slices.SortStableFunc(voters, func(a, b *node) int { return cmp.Compare(weight(a), weight(b)) })
	return voters
}

// backupAttempt passes on the backup of one node.
type backupAttempt struct {
	core        *Core
	view        *view
	from        *node
	minIndex    uint64
	withHistory bool
	begin       func(Backup) (io.Writer, error)
	backup      Backup // Asked is 0 before the first part
	begun       bool   // begin was called
	to          io.Writer
}

var (
	errDisagree = errors.New("its state is not that of a majority")
	errSlow     = errors.New("it takes too long")
)

// run asks the node.
func (a *backupAttempt) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slow := time.AfterFunc(headTimeout, func() { cancel(errSlow) })
	defer slow.Stop()

	ask := a.from.replica.Backup
	if !a.withHistory {
		ask = a.from.replica.BackupState
	}

	err := ask(ctx, a.minIndex, func(part cluster.BackupPart) error {
		slow.Stop() // the node does not answer for the time that the client takes
		defer slow.Reset(partTimeout)
		return a.take(ctx, part)
	})
	if replica.Lacks(err) && !a.begun {
		return errors.New("it gives no backup without history")
	}
	if err != nil && errors.Is(context.Cause(ctx), errSlow) {
		return errSlow
	}
	if err == nil && !a.begun {
		return errors.New("it has sent nothing")
	}
	return err
}

// take takes a part. The first one names the index and the state of the backup.
func (a *backupAttempt) take(ctx context.Context, part cluster.BackupPart) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if a.backup.Asked == 0 {
		if part.ID.Index < a.minIndex {
			return fmt.Errorf("its backup is of index %d", part.ID.Index)
		}
		a.backup = Backup{ID: part.ID, Node: a.from.name(), Asked: len(a.view.voters)}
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
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()

	voters := make([]confirm.Voter, len(a.view.voters))
	for i, n := range a.view.voters {
		voters[i] = n.replica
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
