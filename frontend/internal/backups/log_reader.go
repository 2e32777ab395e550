package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/hedge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/stored/logfile"
	"dems/quorum"
)

var (
	errOtherEntries = errors.New("its entries differ from those of the other nodes")
	errMayBeBehind  = dems.Errorf(dems.Unavailable, "Most nodes lack the requested log entry, and the cluster cannot "+
		"confirm now whether it was rolled back.")
	errLagging = dems.Errorf(dems.Unavailable, "Too few nodes have caught up with the log.")
)

// LogReader reads applied Raft entries for the continuous backup. One node provides them, and a majority confirms their
// hash. It needs a leader only to confirm a rollback.
type LogReader struct {
	Members interface{ View() *members.View }
	Workers *work.Group
	Sources *hedge.Sources
	// LatestIndex returns the index of a new entry that a majority has executed; see reads.Reader.LatestIndex.
	LatestIndex func(ctx context.Context) (uint64, error)
	// WrongRead is called for a node that has provided other entries than the majority; see judge.Judge.WrongRead.
	WrongRead func(voter cluster.Incarnation, read cluster.Read, evidence quorum.Evidence)
	// Lingering is a semaphore with the capacity MaxLingering.
	Lingering chan struct{}

	// turn selects the node that is asked first. The nodes take turns, so that the entries of each are compared.
	turn atomic.Uint64
}

// ReadLog returns the next entries after the index after, or the oldest ones if that is 0. If the log does not continue
// there, the result is an empty range at the newest entry. That entry's index is greater than after if the entries
// were compacted, and less than after if the cluster was rolled back.
func (l *LogReader) ReadLog(ctx context.Context, after uint64) (*logfile.Confirmed, error) {
	view := l.Members.View()
	if err := view.CheckVersions(); err != nil {
		return nil, err
	}
	if !view.HasVoters() {
		return nil, &dems.Error{Code: dems.Unavailable}
	}
	if !view.Configuration.Topology.HasID() {
		return nil, dems.Errorf(dems.UpgradeRequired,
			"The continuous backup needs feature level 2. Run demsctl cluster upgrade --yes.")
	}

	extents, err := l.confirmedExtents(ctx, view, cluster.EntriesRequest{After: after})
	if err != nil {
		return nil, err
	}

	confirmed, err := l.continueAt(ctx, view, extents, after)
	if err != nil {
		return nil, err
	}
	confirmed.Cluster = view.Configuration.Topology.Cluster
	confirmed.Asked = len(view.Voters)
	_, confirmed.Newest = extents.extent()
	return confirmed, nil
}

// surveyExtents asks the voters which entries they have, and for the hash of the one at request.After.
func (l *LogReader) surveyExtents(ctx context.Context, view *members.View, request cluster.EntriesRequest) (*survey, error) {
	extents := newSurvey(view)
	assess := func() certainty { return extents.ofExtent(request.After) }
	if request.IsComparison() {
		assess = extents.ofComparison
	}
	l.ask(ctx, extents, view.Voters, request, assess)
	return extents, extents.checkMajority()
}

// confirmedExtents is like surveyExtents, but its majority lacks the entry only if the cluster was rolled back. That stops
// sales, and a liar and a lagging node together are a majority of three. So it also has a new entry appended, which gets
// an index up to request.After only if that index is free again.
func (l *LogReader) confirmedExtents(ctx context.Context, view *members.View, request cluster.EntriesRequest) (*survey, error) {
	after := request.After
	extents, err := l.surveyExtents(ctx, view, request)
	if err != nil || !extents.isBehind(after) {
		return extents, err
	}
	if !view.HasFloor() { // the index would be only the leader's claim
		return nil, errMayBeBehind
	}

	latest, err := l.LatestIndex(ctx)
	switch {
	case err != nil:
		return nil, errMayBeBehind
	case latest <= after:
		return extents, nil
	}

	// The log has an entry at after by now. Its hash shows whether it is the one that the caller knows.
	extents, err = l.surveyExtents(ctx, view, request)
	if err == nil && extents.isBehind(after) {
		err = errLagging
	}
	return extents, err
}

// continueAt decides from extents, the voters' reports of the entries that they have, what follows the index after.
func (l *LogReader) continueAt(ctx context.Context, view *members.View, extents *survey,
	after uint64) (*logfile.Confirmed, error) {
	compacted, newest := extents.extent()
	if after == 0 {
		after = compacted
	}
	nothingAfter := func(index uint64) *logfile.Confirmed {
		head := logfile.Head{After: index, Last: index}
		if index == after {
			head.Previous = extents.agreed(previousOf)
		}
		return &logfile.Confirmed{Range: logfile.Range{Head: head}, Agreeing: extents.majority}
	}

	// Only a majority can say that nothing is new. Otherwise one lying node could hide entries while another is down.
	// Such a node can still cause a gap, by refusing to confirm them, but the reader notices that.
	notAhead := extents.count(func(reply *logfile.Reply) bool { return reply.Applied <= after })
	switch {
	case extents.isBehind(after):
		return nothingAfter(newest), nil
	case notAhead >= extents.majority:
		return nothingAfter(after), nil
	case compacted > after && newest > after:
		return nothingAfter(newest), nil
	}

	confirmed, err := l.fetchFromAny(ctx, view, extents, after)
	if dems.CodeOf(err) != dems.NoMajority {
		return confirmed, err
	}

	// The nodes that claim to have the entries disagree. If the node that could decide has compacted them, no retry would
	// ever confirm them. That node may have been too slow for the first survey.
	l.ask(ctx, extents, view.Voters, cluster.EntriesRequest{After: after}, func() certainty { return usable })
	lacking := extents.count(func(reply *logfile.Reply) bool { return reply.Compacted > after })
	if lacking > 0 && newest > after {
		return nothingAfter(newest), nil
	}
	return nil, err
}

// fetchFromAny asks one node after another for the entries that follow after, until a majority confirms them.
func (l *LogReader) fetchFromAny(ctx context.Context, view *members.View, extents *survey,
	after uint64) (*logfile.Confirmed, error) {
	_, newest := extents.extent()
	request := cluster.EntriesRequest{After: after, Last: max(newest, after+1)}
	first := l.turn.Add(1) % uint64(len(view.Voters))

	isUnsuitable := func(n *members.Node) bool {
		has := extents.replies[n]
		if has == nil { // it may only have been slower than the majority
			return !n.Peer().Answers
		}
		return has.Compacted > after || has.Applied < request.Last
	}
	providers := slices.DeleteFunc(slices.Concat(view.Voters[first:], view.Voters[:first]), isUnsuitable)

	question := func(ctx context.Context, n *members.Node) (*logfile.Confirmed, error) {
		return l.fetch(ctx, view, n, request)
	}
	confirmed, err := hedge.Fetch(ctx, l.Sources, providers, question)
	if err == nil {
		return confirmed, nil
	}

	code := dems.Unavailable
	if errors.Is(err, errOtherEntries) {
		code = dems.NoMajority
	}
	return nil, dems.Errorf(code, "No node could provide log entries that a majority confirms (%v).", err)
}

// fetch gets entries from provider, and their hash from the other voters.
func (l *LogReader) fetch(ctx context.Context, view *members.View, provider *members.Node,
	request cluster.EntriesRequest) (*logfile.Confirmed, error) {
	limited, cancel := context.WithTimeout(ctx, ConfirmTimeout)
	defer cancel()
	provided, err := provider.Replica.Entries(limited, request)
	if err != nil {
		return nil, err
	}
	if provided.After != request.After || provided.IsEmpty() || provided.Last > request.Last {
		return nil, errors.New("it has not sent the requested entries")
	}

	// The hash is recomputed, so that the provider cannot vote for some entries and send others.
	provided.Hash = cluster.DigestOf(provided.Encoded)
	agrees := func(reply *logfile.Reply) bool { return reply.Last == provided.Last && reply.Hash == provided.Hash }

	hashes := newSurvey(view)
	hashes.replies[provider] = &provided
	others := slices.DeleteFunc(slices.Clone(view.Voters), func(n *members.Node) bool { return n == provider })
	onlyHash := cluster.EntriesRequest{After: request.After, Last: provided.Last, OnlyHash: true}
	l.ask(ctx, hashes, others, onlyHash, func() certainty { return hashes.ofHash(agrees) })

	agreeing := hashes.count(agrees)
	right := hashes.agreed(func(reply *logfile.Reply) cluster.Digest { return reply.Hash })
	isRight := func(reply *logfile.Reply) bool { return reply.Last == provided.Last && reply.Hash == right }
	if provided.Hash != right && hashes.count(isRight) >= hashes.majority {
		l.WrongRead(provider.Incarnation(), cluster.Read{Kind: cluster.EntriesRead, Entries: request},
			quorum.Evidence{Expected: "the majority's log entries", Answered: "other log entries"})
	}

	switch {
	case agreeing >= hashes.majority:
	case hashes.count(func(reply *logfile.Reply) bool { return !reply.IsEmpty() }) > agreeing:
		return nil, errOtherEntries
	default:
		return nil, fmt.Errorf("only %d of %d confirm its entries", agreeing, len(view.Voters))
	}

	// The previous entry's hash and the state digest are voted on separately, because a correct node may no longer have them.
	confirmed := &logfile.Confirmed{Range: provided.Range, Agreeing: agreeing}
	confirmed.Previous = hashes.agreed(previousOf)
	confirmed.State = hashes.agreed(stateOf)
	return confirmed, nil
}
