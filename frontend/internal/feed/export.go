package feed

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/hedge"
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
	// indexPassed ends the error of a node that is asked to export at an index that it has already applied. Only the text
	// of that error crosses the network.
	indexPassed = "has passed"
)

var (
	errWrongPart   = errors.New("its lines are not those of the majority")
	errNoExport    = errors.New("no majority gave the same export")
	errOtherVoters = errors.New("the voters have changed")
)

// Export implements frontend.Core.Export. All voters compute the export of the same state, and send only the digests of
// its parts. Once a majority agrees, each part is fetched from one node, and checked against its digest.
func (f *Follower) Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error {
	ctx, cancel := f.workers.Bind(ctx)
	defer cancel()

	id, err := f.clusterID(ctx)
	if err != nil {
		return err
	}

	planner := &exportPlanner{follower: f, cluster: id, city: city, deadline: time.Now().Add(refreshTimeout)}
	run, err := hedge.Retry(ctx, errNoExport, planner.next)
	switch {
	case errors.Is(err, errNoExport) && ctx.Err() != nil:
		return f.members.Unavailable()
	case errors.Is(err, errNoExport):
		return dems.Errorf(dems.NoMajority, "The export cannot be confirmed by a majority of the nodes right now. Try again later.")
	case err != nil:
		return err
	}

	run.detach() // a client may hang up as soon as it has the last byte, which must not cut off the slowest node
	defer f.workers.Start(run.finish)
	return run.transfer(ctx, begin)
}

// exportRun is one attempt to get an export confirmed by a majority, and to transfer it.
type exportRun struct {
	follower *Follower
	cluster  cluster.ID
	view     *members.View
	request  cluster.ExportRequest
	sources  hedge.Sources
	// beginsWithin is how long the voters may take to begin, if request.MinIndex is in the future. Otherwise it is 0.
	beginsWithin time.Duration
	begun        atomic.Int64 // how many voters have sent the digest of a part

	// These are set by confirm.
	endRequests context.CancelCauseFunc // ends the requests to the voters, which then drop their exports
	detach      func() bool             // keeps the end of the attempt's context from calling endRequests
	answers     chan *voterSummary      // gets one value from each voter; see askSummary
	arrived     []*voterSummary         // what has been received from answers
	right       *cluster.ExportSummary  // the majority's summary
	agreeing    int

	wrongParts sync.Map // for a node's ID, the number of the first part for which it has not delivered the majority's lines
}

// voterSummary is one voter's description of an export.
type voterSummary struct {
	cluster.ExportSummary
	voter       cluster.Incarnation
	hasPanicked bool // the export has hit a bug on the voter, so there is no summary
	hasMissed   bool // the voter had already passed the export's index, so there is no summary
	hasTimedOut bool // the voter is running, but has not sent its summary in time
}

// confirm requests the export from all voters, and returns as soon as a majority agrees. The voters then keep their
// exports until ctx ends. If no majority agrees, it returns errNoExport. stall is that of a hedge.Attempt.
func (r *exportRun) confirm(ctx context.Context, stall func(time.Duration)) error {
	requests, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	r.endRequests = cancel
	r.detach = context.AfterFunc(ctx, func() { cancel(nil) })

	r.answers = make(chan *voterSummary, len(r.view.Voters))
	for _, n := range r.view.Voters {
		if !r.follower.workers.Start(func(context.Context) { r.askSummary(requests, n, r.answers) }) {
			return errStopping()
		}
	}

	if r.beginsWithin > 0 {
		defer time.AfterFunc(r.beginsWithin, func() {
			if int(r.begun.Load()) < r.view.Majority() { // the writes have probably stopped short of the index
				stall(0)
			}
		}).Stop()
	}
	return r.awaitMajority(stall)
}

// awaitMajority receives from r.answers until a majority agrees, and sets r.right. It returns errNoExport as soon as too
// few voters are left for that.
func (r *exportRun) awaitMajority(stall func(time.Duration)) error {
	began, majority := time.Now(), r.view.Majority()
	var summaries []*cluster.ExportSummary
	missed := 0
	for outstanding := len(r.view.Voters); outstanding > 0 && r.agreeing+outstanding >= majority; outstanding-- {
		// Another attempt can help if a majority is able to export, but has not chosen the same state.
		isElsewhere := func(s *cluster.ExportSummary) bool { return s.Position != summaries[0].Position }
		if len(summaries)+missed >= majority && (missed > 0 || slices.ContainsFunc(summaries, isElsewhere)) {
			stall(time.Since(began) / 4) // the more work an export is, the further the nodes drift apart
		}

		got := <-r.answers
		r.arrived = append(r.arrived, got)
		switch {
		case got == nil || got.hasPanicked || got.hasTimedOut:
		case got.hasMissed:
			missed++
		default:
			summaries = append(summaries, &got.ExportSummary)
			r.agreeing = max(r.agreeing, quorum.AgreeingExports(summaries, &got.ExportSummary))
			if r.agreeing >= majority {
				r.right = &got.ExportSummary
				return nil
			}
		}
	}
	return errNoExport
}

// finish runs after the transfer. It lets the voters drop their exports, and judges them.
func (r *exportRun) finish(context.Context) {
	r.sources.Wait() // a slow node may still deliver a wrong part
	r.endRequests(judge.ErrDecided)

	for _, summary := range r.arrived {
		r.judge(summary, r.right)
	}
	for range len(r.view.Voters) - len(r.arrived) {
		r.judge(<-r.answers, r.right)
	}
}

// askSummary requests the export from n, and sends exactly one value to answers: the node's summary, or nil if it
// provides none that counts. The call stays open until ctx is done, because the node keeps the export, from which its
// parts are fetched, only that long.
func (r *exportRun) askSummary(ctx context.Context, n *members.Node, answers chan<- *voterSummary) {
	var once sync.Once
	defer once.Do(func() { answers <- nil })

	sent := time.Now()
	request, cancel := r.follower.judge.Linger(ctx, n, cluster.Read{Kind: cluster.ExportRead})
	defer cancel()
	slow := time.AfterFunc(exportStepTimeout, cancel)
	defer slow.Stop()

	var parts []cluster.ExportPart
	err := n.Replica.Export(request, r.request, func(progress cluster.ExportProgress) error {
		switch {
		case !progress.Done && len(parts) == maxExportParts:
			return errors.New("its export has too many parts")
		case !progress.Done:
			if len(parts) == 0 {
				r.begun.Add(1)
			}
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
	switch {
	case err == nil:
	case strings.HasSuffix(err.Error(), crash.ErrPanic.Error()): // only its text crosses the network
		once.Do(func() { answers <- &voterSummary{voter: n.Incarnation(), hasPanicked: true} })
	case strings.HasSuffix(err.Error(), indexPassed):
		once.Do(func() { answers <- &voterSummary{voter: n.Incarnation(), hasMissed: true} })
	case judge.HasTimedOut(n, sent):
		once.Do(func() { answers <- &voterSummary{voter: n.Incarnation(), hasTimedOut: true} })
	}
	r.follower.logger.Debug("a node's export has ended", "node", n.Name(), "error", err)
}

// transfer writes the parts of a confirmed export.
func (r *exportRun) transfer(ctx context.Context, begin func(Export) (io.Writer, error)) error {
	summary := r.right
	export := Export{Cluster: r.cluster, Position: summary.Position, Agreeing: r.agreeing, Asked: len(r.view.Voters)}
	for _, part := range summary.Parts {
		export.Bytes += int64(part.Bytes)
	}

	export.Check = r.check(ctx, summary.Position)

	to, err := begin(export)
	if err != nil {
		return err
	}

	for number, part := range summary.Parts {
		lines, err := r.fetchPart(ctx, uint64(number), part)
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

// fetchPart fetches the part with the given number from any voter.
func (r *exportRun) fetchPart(ctx context.Context, number uint64, part cluster.ExportPart) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	question := func(ctx context.Context, n *members.Node) ([]byte, error) { return r.askPart(ctx, n, number, part) }
	return hedge.Fetch(ctx, &r.sources, r.sources.Order(r.view.Voters), question)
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
