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
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/peer/replica"
	"dems/internal/stored/logfile"
)

// logNode has the entries after compacted, up to applied. A liar responds before the others.
type logNode struct {
	cluster.Replica
	compacted, applied uint64
	lie                func(*logfile.Reply)
	err                error
}

var errSilent = errors.New("silent")

func trueEntries(after, last uint64) logfile.Range {
	r := logfile.Range{Head: logfile.Head{After: after, Last: after, Previous: cluster.Digest{1}, State: cluster.Digest{2}}}
	for r.Last < last {
		r.Add(&logfile.Entry{Index: r.Last + 1, Data: []byte("sale")})
	}
	return r
}

func (n logNode) Entries(ctx context.Context, request logfile.Request) (logfile.Reply, error) {
	if n.err != nil && n.err != errSilent {
		return logfile.Reply{}, n.err
	}
	if n.err == errSilent || request.Last > n.applied {
		<-ctx.Done()
		return logfile.Reply{}, ctx.Err()
	}
	if request.After < n.compacted {
		request.Last = 0
	}

	reply := logfile.Reply{Range: trueEntries(request.After, request.Last), Compacted: n.compacted, Applied: n.applied}
	reply.Hash = cluster.DigestOf(reply.Encoded)
	if n.lie == nil {
		time.Sleep(time.Millisecond)
	} else {
		n.lie(&reply)
	}
	return reply, nil
}

type fixedView struct{ view members.View }

func (f *fixedView) View() *members.View { return &f.view }

func TestLogReader(t *testing.T) {
	sound, compacted := logNode{compacted: 5, applied: 20}, logNode{compacted: 15, applied: 20}
	silent, older := logNode{err: errSilent}, logNode{err: replica.ErrNoEntries}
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
		asked       uint64
		after, last uint64
		code        dems.Code
	}{
		"one node":                {[]logNode{sound}, 10, 10, 20, dems.OK},
		"from the oldest":         {[]logNode{sound, compacted, sound}, 0, 5, 20, dems.OK},
		"nothing new":             {[]logNode{sound, sound, silent}, 20, 20, 20, dems.OK},
		"one is silent":           {[]logNode{sound, sound, silent}, 10, 10, 20, dems.OK},
		"most are silent":         {[]logNode{sound, silent, silent}, 10, 0, 0, dems.Unavailable},
		"one is older":            {[]logNode{sound, sound, older}, 10, 10, 20, dems.OK},
		"most are older":          {[]logNode{sound, older, older}, 10, 0, 0, dems.UpgradeRequired},
		"one has compacted":       {[]logNode{sound, compacted, sound}, 10, 10, 20, dems.OK},
		"most have compacted":     {[]logNode{sound, compacted, compacted}, 10, 20, 20, dems.OK},
		"rolled back":             {[]logNode{sound, sound, sound}, 30, 20, 20, dems.OK},
		"forged entries":          {[]logNode{forger, sound, sound}, 10, 10, 20, dems.OK},
		"forged, with true hash":  {[]logNode{liar(alter), sound, sound}, 10, 10, 20, dems.OK},
		"forged, one silent":      {[]logNode{forger, sound, silent}, 10, 0, 0, dems.NoMajority},
		"forged, one compacted":   {[]logNode{forger, sound, compacted}, 10, 20, 20, dems.OK},
		"hidden entries":          {[]logNode{hider, sound, sound}, 10, 10, 20, dems.OK},
		"hidden, one silent":      {[]logNode{hider, sound, silent}, 10, 10, 11, dems.OK},
		"invented entries":        {[]logNode{liar(func(r *logfile.Reply) { r.Applied = 99 }), sound, sound}, 20, 20, 20, dems.OK},
		"invented compaction":     {[]logNode{liar(func(r *logfile.Reply) { r.Compacted = 19 }), sound, sound}, 10, 10, 20, dems.OK},
		"invented rollback":       {[]logNode{hider, sound, sound}, 20, 20, 20, dems.OK},
		"wrong state digest":      {[]logNode{liar(func(r *logfile.Reply) { r.State[0]++ }), sound, sound}, 10, 10, 20, dems.OK},
		"wrong hash of the start": {[]logNode{liar(func(r *logfile.Reply) { r.Previous[0]++ }), sound, sound}, 10, 10, 20, dems.OK},
	} {
		synctest.Test(t, func(t *testing.T) {
			voters := new(fixedView)
			voters.view.Configuration.Topology.Cluster = cluster.ID{7}
			for i, n := range test.nodes {
				voters.view.Voters = append(voters.view.Voters, members.NewNode(fmt.Sprint(i), n))
			}
			reader := &LogReader{Members: voters, Workers: work.NewGroup()}

			want := trueEntries(test.after, test.last)
			want.Cluster = cluster.ID{7}
			for range test.nodes { // each is asked first once
				switch got, err := reader.Read(t.Context(), test.asked); {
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
