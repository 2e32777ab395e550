package backups

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/hedge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/stored/logfile"
	"dems/quorum"
)

// logNode has the entries after compacted, up to applied. A liar responds before the others.
type logNode struct {
	members.Client
	compacted, applied uint64
	lie                func(*logfile.Reply)
	err                error
	hangsOnEntries     bool // it reports only the extent and the hashes of its log
}

func (logNode) RoundTrip() (time.Duration, bool) { return 0, false }

var errSilent = errors.New("silent")

// trueEntries returns the entries from after+1 to last, as a correct node has them. The digests are arbitrary.
func trueEntries(after, last uint64) logfile.Range {
	r := logfile.Range{Head: logfile.Head{After: after, Last: after, Previous: cluster.Digest{1}, State: cluster.Digest{2}}}
	for r.Last < last {
		r.Add(&logfile.Entry{Index: r.Last + 1, Data: []byte("sale")})
	}
	return r
}

func (n logNode) Entries(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	if n.err != nil && n.err != errSilent {
		return logfile.Reply{}, n.err
	}
	if n.err == errSilent || request.Last > n.applied || n.hangsOnEntries && request.Last > 0 && !request.OnlyHash {
		<-ctx.Done()
		return logfile.Reply{}, ctx.Err()
	}
	if request.After < n.compacted {
		request.Last = 0 // it no longer has the entries, so it returns none
	}

	reply := logfile.Reply{Range: trueEntries(request.After, request.Last), Compacted: n.compacted, Applied: n.applied}
	reply.Hash = cluster.DigestOf(reply.Encoded)
	if n.lie == nil {
		time.Sleep(time.Millisecond) // so that a liar is first
	} else {
		n.lie(&reply)
	}
	return reply, nil
}

type fixedView struct{ view members.View }

func (f *fixedView) View() *members.View { return &f.view }

type noLinger struct{}

func (noLinger) Linger(read context.Context, _ *members.Node, _ cluster.Read) (context.Context, func()) {
	return read, func() {}
}

func readerOf(t *testing.T, nodes ...logNode) *LogReader {
	voters := new(fixedView)
	voters.view.Configuration.Topology.Cluster = cluster.ID{7}
	for i, n := range nodes {
		voters.view.Voters = append(voters.view.Voters, members.NewNode(fmt.Sprint(i), n))
	}

	voters.view.Configuration.Topology.Level = cluster.MaxLevel
	var newest uint64
	for _, n := range nodes {
		newest = max(newest, n.applied)
	}

	workers := work.NewGroup()
	workers.Open()
	t.Cleanup(workers.Stop)
	return &LogReader{
		Members: voters, Workers: workers, Sources: &hedge.Sources{Workers: workers, Judge: noLinger{}},
		Lingering:   make(chan struct{}, MaxLingering),
		WrongRead:   func(cluster.Incarnation, cluster.Read, quorum.Evidence) {},
		LatestIndex: func(context.Context) (uint64, error) { return newest + 1, nil },
	}
}

func TestLogReaderDoesNotWaitForAFaultyNode(t *testing.T) {
	correct, silent := logNode{compacted: 5, applied: 20}, logNode{err: errSilent}
	for name, test := range map[string]struct {
		faulty logNode
		asked  uint64
		within time.Duration
	}{
		"new entries":       {faulty: silent, asked: 10, within: 5 * time.Millisecond},
		"nothing new":       {faulty: silent, asked: 20, within: 5 * time.Millisecond},
		"from the oldest":   {faulty: silent, asked: 0, within: 5 * time.Millisecond},
		"compacted entries": {faulty: silent, asked: 2, within: 2 * minorityGrace},
		"rolled back":       {faulty: silent, asked: 30, within: 2 * minorityGrace},
		"the provider hangs": {
			faulty: logNode{compacted: 5, applied: 20, hangsOnEntries: true, lie: func(*logfile.Reply) {}}, // it responds first
			asked:  10, within: 50 * time.Millisecond,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			reader := readerOf(t, correct, correct, test.faulty)
			for range 3 { // each is asked first once
				began := time.Now()
				if _, err := reader.ReadLog(t.Context(), test.asked); err != nil || time.Since(began) > test.within {
					t.Errorf("%s: %v after %v, want success within %v", name, err, time.Since(began), test.within)
				}
			}
		})
	}
}

// A correct node has the entries 6 to 20. If the log does not continue where the caller asks, ReadLog returns an empty
// range at the newest entry.
func TestLogReader(t *testing.T) {
	correct, compacted := logNode{compacted: 5, applied: 20}, logNode{compacted: 15, applied: 20}
	silent := logNode{err: errSilent}
	liar := func(lie func(*logfile.Reply)) logNode { return logNode{compacted: 5, applied: 20, lie: lie} }
	alter := func(r *logfile.Reply) {
		if !r.IsEmpty() {
			r.Encoded[len(r.Encoded)-1]++
		}
	}
	forger := liar(func(r *logfile.Reply) {
		alter(r)
		r.Hash = cluster.DigestOf(r.Encoded)
	})
	hider := liar(func(r *logfile.Reply) { r.Applied = 10 })

	for name, test := range map[string]struct {
		nodes       []logNode
		asked       uint64 // the caller wants the entries after this index; 0: from the oldest
		after, last uint64 // the expected range; it is empty if they are equal
		code        dems.Code
	}{
		"one node":               {nodes: []logNode{correct}, asked: 10, after: 10, last: 20},
		"from the oldest":        {nodes: []logNode{correct, compacted, correct}, asked: 0, after: 5, last: 20},
		"nothing new":            {nodes: []logNode{correct, correct, silent}, asked: 20, after: 20, last: 20},
		"one is silent":          {nodes: []logNode{correct, correct, silent}, asked: 10, after: 10, last: 20},
		"most are silent":        {nodes: []logNode{correct, silent, silent}, asked: 10, code: dems.Unavailable},
		"one has compacted":      {nodes: []logNode{correct, compacted, correct}, asked: 10, after: 10, last: 20},
		"most have compacted":    {nodes: []logNode{correct, compacted, compacted}, asked: 10, after: 20, last: 20},
		"rolled back":            {nodes: []logNode{correct, correct, correct}, asked: 30, after: 20, last: 20},
		"forged entries":         {nodes: []logNode{forger, correct, correct}, asked: 10, after: 10, last: 20},
		"forged, with true hash": {nodes: []logNode{liar(alter), correct, correct}, asked: 10, after: 10, last: 20},
		"forged, one silent":     {nodes: []logNode{forger, correct, silent}, asked: 10, code: dems.NoMajority},
		// The only node that could decide between the two has compacted the entries, so they count as gone.
		"forged, one compacted": {nodes: []logNode{forger, correct, compacted}, asked: 10, after: 20, last: 20},
		"hidden entries":        {nodes: []logNode{hider, correct, correct}, asked: 10, after: 10, last: 20},
		// No majority admits to more than 10 entries, or denies it. So Read asks for just the next entry.
		"hidden, one silent": {nodes: []logNode{hider, correct, silent}, asked: 10, after: 10, last: 11},
		"invented entries": {
			nodes: []logNode{liar(func(r *logfile.Reply) { r.Applied = 99 }), correct, correct},
			asked: 20,
			after: 20,
			last:  20,
		},
		"invented compaction": {
			nodes: []logNode{liar(func(r *logfile.Reply) { r.Compacted = 19 }), correct, correct},
			asked: 10,
			after: 10,
			last:  20,
		},
		// The liar and the lagging node are a majority, but a new entry gets the index 21.
		"invented rollback, one lagging": {nodes: []logNode{hider, {applied: 12}, correct}, asked: 20, code: dems.Unavailable},
		"invented rollback":              {nodes: []logNode{hider, correct, correct}, asked: 20, after: 20, last: 20},
		"wrong state digest": {
			nodes: []logNode{liar(func(r *logfile.Reply) { r.State[0]++ }), correct, correct},
			asked: 10,
			after: 10,
			last:  20,
		},
		"wrong hash of the start": {
			nodes: []logNode{liar(func(r *logfile.Reply) { r.Previous[0]++ }), correct, correct},
			asked: 10,
			after: 10,
			last:  20,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			reader := readerOf(t, test.nodes...)
			want := trueEntries(test.after, test.last)
			want.Cluster = cluster.ID{7}
			for range test.nodes { // each is asked first once
				switch got, err := reader.ReadLog(t.Context(), test.asked); {
				case err != nil || test.code != dems.OK:
					if dems.CodeOf(err) != test.code {
						t.Errorf("%s: %v, want %v", name, err, test.code)
					}
				case got.After != want.After || string(got.Encoded) != string(want.Encoded), !got.IsEmpty() && got.Head != want.Head:
					t.Errorf("%s: %+v, want %+v", name, got.Range, want)
				}
			}
		})
	}
}
