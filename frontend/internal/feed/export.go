package feed

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/internal/program/crash"
	"dems/internal/stored/bookmark"
	"dems/quorum"
)

const (
	// exportStepTimeout is how long a node may take for each message about an export. That includes waiting for the
	// export's log index before the first message.
	exportStepTimeout = 4 * time.Second
	// maxExportParts limits how many parts a wrong node can make the front end remember. It corresponds to an export of
	// 64 GiB, far more than a state that fits into memory produces.
	maxExportParts = 1 << 18
)

// exportLeads lists, for each attempt, the distance in log entries from the newest known index to the index at which
// the nodes are asked to export.
//
// All nodes must export the same state, so they are asked for an index that they have not reached yet. If it is too
// near, busy nodes pass it before the request arrives. If it is too far, the nodes stop waiting and export their
// current states, which differ if a few writes are still arriving. So the attempts try various distances.
var exportLeads = [...]uint64{8, 32, 128, 512, 8, 32, 128, 2048}

var (
	errWrongPart   = errors.New("its lines are not those of the majority")
	errNoExport    = errors.New("no majority gave the same export")
	errOtherVoters = errors.New("the voters have changed")
)

// Export implements frontend.Feed.Export. All voters compute the export of the same state, and send only the digests of
// its parts. Once a majority agrees, each part is fetched from one node, and checked against its digest.
func (f *Follower) Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error {
	ctx, cancel := f.workers.Bind(ctx)
	defer cancel()

	id, err := f.clusterID(ctx)
	if err != nil {
		return err
	}

	deadline := time.Now().Add(refreshTimeout)
	for attempt, lead := range exportLeads {
		// The context of an export has no deadline, so this wait needs its own. fresh waits for at most two refreshes,
		// the running one and the next, so the timeout expires only if Run is stuck.
		waiting, stop := context.WithTimeout(ctx, 3*refreshTimeout)
		_, err := f.fresh(waiting) // brings minIndex up to date
		stop()
		if err != nil {
			return err
		}

		run := &exportRun{follower: f, cluster: id, view: f.members.View()}
		least := f.minIndex(run.view)
		run.request = cluster.ExportRequest{Ticket: rand.Uint64(), City: city, MinIndex: least, Index: least + lead}
		if err := run.run(ctx, begin); !errors.Is(err, errNoExport) {
			return err
		}
		if attempt > 0 && time.Now().After(deadline) {
			break
		}
	}
	return dems.Errorf(dems.NoMajority, "The export cannot be confirmed by a majority of the nodes right now. Try again later.")
}

// exportRun is one attempt to get an export confirmed by a majority, and to transfer it.
type exportRun struct {
	follower *Follower
	cluster  cluster.ID
	view     *members.View
	request  cluster.ExportRequest

	wrongParts sync.Map // for a node's ID, the number of the first part for which it has not delivered the majority's lines
}

// voterSummary is one voter's description of an export.
type voterSummary struct {
	cluster.ExportSummary
	voter       cluster.Incarnation
	hasPanicked bool // the export has hit a bug on the voter, so there is no summary
}

// run requests the export from all voters, and transfers it as soon as a majority agrees. If no majority agrees, it
// returns errNoExport without having called begin.
func (r *exportRun) run(ctx context.Context, begin func(Export) (io.Writer, error)) error {
	requests, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	detach := context.AfterFunc(ctx, func() { cancel(nil) })
	defer detach()

	answers := make(chan *voterSummary, len(r.view.Voters))
	for _, n := range r.view.Voters {
		if !r.follower.workers.Start(func(context.Context) { r.askSummary(requests, n, answers) }) {
			return errStopping()
		}
	}

	arrived, right, agreeing := r.awaitMajority(answers)
	if right == nil {
		return errNoExport
	}

	detach() // a client may hang up as soon as it has the last byte, which must not cut off the slowest node
	err := r.transfer(ctx, right, agreeing, begin)
	cancel(judge.ErrDecided)

	r.follower.workers.Start(func(context.Context) {
		for _, summary := range arrived {
			r.judge(summary, right)
		}
		for range len(r.view.Voters) - len(arrived) {
			r.judge(<-answers, right)
		}
	})
	return err
}

// awaitMajority receives from answers until a majority agrees on right, and returns all that it has received. right is
// nil if no majority agrees.
func (r *exportRun) awaitMajority(
	answers <-chan *voterSummary,
) (arrived []*voterSummary, right *cluster.ExportSummary, agreeing int) {
	var summaries []*cluster.ExportSummary
	for range r.view.Voters {
		got := <-answers
		arrived = append(arrived, got)
		if got == nil || got.hasPanicked {
			continue
		}

		summaries = append(summaries, &got.ExportSummary)
		if agreeing := quorum.AgreeingExports(summaries, &got.ExportSummary); agreeing >= r.view.Majority() {
			return arrived, &got.ExportSummary, agreeing
		}
	}
	return arrived, nil, 0
}

// askSummary requests the export from n, and sends exactly one value to answers: the node's summary, or nil if it
// provides none that counts. The call stays open until ctx is done, because the node keeps the export, from which its
// parts are fetched, only that long.
func (r *exportRun) askSummary(ctx context.Context, n *members.Node, answers chan<- *voterSummary) {
	var once sync.Once
	defer once.Do(func() { answers <- nil })

	request, cancel := r.follower.judge.Linger(ctx, n)
	defer cancel()
	slow := time.AfterFunc(exportStepTimeout, cancel)
	defer slow.Stop()

	var parts []cluster.ExportPart
	err := n.Replica.Export(request, r.request, func(progress cluster.ExportProgress) error {
		switch {
		case !progress.Done && len(parts) == maxExportParts:
			return errors.New("its export has too many parts")
		case !progress.Done:
			parts = append(parts, progress.Part)
			slow.Reset(exportStepTimeout)
			return nil
		case !r.follower.counts(r.view, n, progress.Witness):
			return errOtherVoters
		}

		slow.Stop()
		once.Do(func() {
			context.AfterFunc(ctx, cancel) // the summary has arrived, so there is no reason to linger
			summary := cluster.ExportSummary{Position: progress.Position, Parts: slices.Clip(parts)}
			answers <- &voterSummary{ExportSummary: summary, voter: voterOf(progress.Witness)}
		})
		return nil
	})
	if err != nil && strings.HasSuffix(err.Error(), crash.ErrPanic.Error()) { // only its text crosses the network
		once.Do(func() { answers <- &voterSummary{voter: n.Incarnation(), hasPanicked: true} })
	}
	r.follower.logger.Debug("a node's export has ended", "node", n.Name(), "error", err)
}

// transfer writes the parts of a confirmed export.
func (r *exportRun) transfer(
	ctx context.Context, summary *cluster.ExportSummary, agreeing int, begin func(Export) (io.Writer, error),
) error {
	export := Export{Cluster: r.cluster, Position: summary.Position, Agreeing: agreeing, Asked: len(r.view.Voters)}
	for _, part := range summary.Parts {
		export.Bytes += int64(part.Bytes)
	}

	export.Check = r.check(ctx, summary.Position)

	to, err := begin(export)
	if err != nil {
		return err
	}

	from := new(sources)
	for number, part := range summary.Parts {
		lines, err := from.fetch(ctx, r.view.Voters, func(ctx context.Context, n *members.Node) ([]byte, error) {
			return r.askPart(ctx, n, uint64(number), part)
		})
		if err != nil {
			r.follower.logger.Warn("no node could provide a part of an export", "part", number, "error", err)
			return dems.Errorf(dems.Unavailable, "The nodes that created the export have stopped responding. Try again.")
		}

		if _, err := to.Write(lines); err != nil {
			return err
		}
	}
	return nil
}

// check returns the check value for at, the position of the export. If that cannot be computed, it returns one that
// identifies only the cluster. An export is how consumers recover when part of the history is missing, so it must not
// fail for that reason.
func (r *exportRun) check(ctx context.Context, at dems.Position) string {
	var check string
	history, err := r.follower.fresh(ctx)
	if err == nil {
		check, err = r.follower.verify(ctx, history, r.cluster.String(), at, "")
	}
	if err != nil {
		return bookmark.OfCluster(r.cluster.String())
	}
	return check
}

// askPart fetches the part with the given number from n. It fails unless the lines have the confirmed digest in part.
func (r *exportRun) askPart(
	ctx context.Context, n *members.Node, number uint64, part cluster.ExportPart,
) ([]byte, error) {
	lines, err := n.Replica.ExportPart(ctx, r.request.Ticket, number)
	if err == nil && cluster.DigestOf(lines) != part.Digest {
		r.wrongParts.LoadOrStore(n.Name(), number)
		return nil, errWrongPart
	}
	return lines, err
}
