package history

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/stored/segment"
)

func sealedOf(number uint64, facts []byte) cluster.SealedSegment {
	described := cluster.Segment{Number: number, Bytes: uint64(len(facts)), Digest: cluster.DigestOf(facts)}
	return cluster.SealedSegment{Segment: described, Facts: facts}
}

// historyOf returns a history whose sealed segments are kept, which must have consecutive numbers.
func historyOf(kept ...cluster.SealedSegment) cluster.History {
	state := cluster.History{Raised: 1, Open: cluster.Segment{Number: kept[len(kept)-1].Number + 1}}
	for _, one := range kept {
		state.Sealed = append(state.Sealed, one.Segment)
	}
	return state
}

// peer is the only other node. It sends the same bytes for every segment.
type peer struct {
	cluster.Replica
	packed []byte
}

func (p *peer) Peers() ([]cluster.NodeID, <-chan struct{}) { return []cluster.NodeID{"n2"}, nil }

func (p *peer) Peer(cluster.NodeID) cluster.Replica { return p }

func (p *peer) Segment(context.Context, uint64) ([]byte, error) { return p.packed, nil }

func configOf(t *testing.T) Config {
	return Config{
		DataDir: t.TempDir(), Peers: new(peer), Logger: slog.New(slog.DiscardHandler),
		Ready: func() bool { return true }, Rendered: func(uint64) bool { return true },
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A node whose state is wrong must neither delete nor overwrite intact segment files. It deletes a file only once a
// majority has confirmed a state that doesn't list it.
func TestWrongStateDestroysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, wrong := sealedOf(1, []byte("first")), sealedOf(2, []byte("second")), sealedOf(2, []byte("wrong"))
		config := configOf(t)
		config.Peers = &peer{packed: segment.Pack(second.Facts)}
		for _, good := range []cluster.SealedSegment{first, second} {
			must(t, WriteFile(config.DataDir, good.Segment, segment.Pack(good.Facts)))
		}

		var confirmed atomic.Pointer[cluster.History]
		config.Confirmed = func(context.Context) (cluster.History, error) {
			if state := confirmed.Load(); state != nil {
				return *state, nil
			}
			return cluster.History{}, errors.New("a majority has another state")
		}

		// The state has dropped the first segment and has another digest for the second.
		s, err := Open(config, historyOf(wrong))
		must(t, err)
		go s.Run(t.Context())
		time.Sleep(time.Minute) // time for many attempts to fetch and to delete

		// No file matches the wrong digest. The segment isn't lost, because the peer doesn't say that it lacks it.
		if gaps := s.Gaps(); len(gaps.Missing) != 1 || len(gaps.Lost) > 0 {
			t.Errorf("gaps %+v", gaps)
		}
		s.Follow(historyOf(wrong), []cluster.SealedSegment{wrong}) // as replaying the log would
		time.Sleep(time.Minute)
		for _, good := range []cluster.SealedSegment{first, second} {
			_, _, err := ReadFile(config.DataDir, good.Segment)
			must(t, err)
		}

		// In the confirmed state, the first segment really is trimmed, so its file goes.
		right := historyOf(second)
		confirmed.Store(&right)
		must(t, s.Restored(right))
		time.Sleep(2 * sweepPauseMax)

		names, err := listFiles(config.DataDir)
		if err != nil || len(names) != 1 || !names[Name(second.Segment)] || len(s.Lacking()) > 0 {
			t.Errorf("the files are %v, %v", names, err)
		}
	})
}

// Nothing is written until Run starts. A snapshot waits in Sync for all segments below a given number. The state
// machine waits in AwaitRoom, but only if more than unwrittenBytes are pending.
func TestUnwrittenSegmentsHoldUpSnapshotsAndThenTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := configOf(t)
		config.Ready = func() bool { return false }
		s, err := Open(config, cluster.History{})
		must(t, err)

		small, large := sealedOf(1, []byte("small")), sealedOf(2, make([]byte, unwrittenBytes))
		s.Follow(historyOf(small), []cluster.SealedSegment{small})
		s.AwaitRoom() // doesn't block yet

		packed, err := s.Segment(t.Context(), 1) // served from memory
		must(t, err)
		_, err = segment.Unpack(packed, small.Segment)
		must(t, errors.Join(err, s.Sync(t.Context(), 1)))

		var passed atomic.Int32
		s.Follow(historyOf(small, large), []cluster.SealedSegment{large})
		go func() {
			s.AwaitRoom()
			passed.Add(1)
		}()
		go func() {
			err := s.Sync(t.Context(), 3)
			if _, missing := os.Stat(Path(config.DataDir, large.Segment)); errors.Join(err, missing) == nil {
				passed.Add(1)
			}
		}()

		synctest.Wait()
		before := passed.Load()
		go s.Run(t.Context())
		synctest.Wait()
		if before != 0 || passed.Load() != 2 {
			t.Errorf("%d have passed before the disk wrote, and %d after", before, passed.Load())
		}
	})
}

// A node that is being removed may have the only other copy of a segment. So Recheck verifies all files whenever the
// list of leaving nodes changes, and reports whether that is still in progress.
func TestFilesAreReadOnceForEachRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, first, second := configOf(t), sealedOf(1, []byte("first")), sealedOf(2, []byte("second"))
		config.Ready = func() bool { return false }
		for _, one := range []cluster.SealedSegment{first, second} {
			must(t, WriteFile(config.DataDir, one.Segment, segment.Pack(one.Facts)))
		}
		s, err := Open(config, historyOf(first, second))
		must(t, err)
		if !s.Recheck([]cluster.NodeID{"n2"}) || s.Recheck(nil) {
			t.Error("the check does not begin with a removal, or does not end when that is called off")
		}
		go s.Run(t.Context())

		recheck := func(leaving cluster.NodeID, lacking ...uint64) {
			t.Helper()
			began := s.Recheck([]cluster.NodeID{leaving})
			synctest.Wait() // no time passes, so only a pass for Recheck can find the damage
			if inProgress := s.Recheck([]cluster.NodeID{leaving}); !began || inProgress || !slices.Equal(s.Lacking(), lacking) {
				t.Errorf("%s: began %t, goes on %t, lacks %v, want %v", leaving, began, inProgress, s.Lacking(), lacking)
			}
		}

		recheck("n2")
		must(t, WriteFile(config.DataDir, second.Segment, segment.Pack([]byte("rotten"))))
		recheck("n3", second.Number)
		s.Recheck(nil) // the removal is called off, and then begins again
		recheck("n3", second.Number)
	})
}

func TestFailedWriteEndsTheStore(t *testing.T) {
	config, sealed := configOf(t), sealedOf(1, []byte("facts"))
	config.Ready = func() bool { return false }
	s, err := Open(config, cluster.History{})
	// A file in the place of the directory makes every write fail.
	must(t, errors.Join(err, os.WriteFile(config.DataDir+"/history", nil, 0o600)))

	s.Follow(historyOf(sealed), []cluster.SealedSegment{sealed})
	if s.Run(t.Context()) == nil || s.Sync(t.Context(), sealed.Number+1) == nil {
		t.Error("a segment that was not written counts as durable")
	}
}
