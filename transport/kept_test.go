package transport

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// keptStreams returns the IDs of the idle streams that r keeps for reuse.
func keptStreams(r *Replica) (ids []quic.StreamID) {
	idle := r.connector.current.idle
	for range len(idle) {
		stream := <-idle
		ids = append(ids, stream.StreamID())
		idle <- stream
	}
	return ids
}

func expectEcho(t *testing.T, r *Replica, text string) {
	t.Helper()

	reply, err := r.Propose(t.Context(), []byte(text))
	if err != nil || string(reply.Results) != text {
		t.Errorf("the answer to %q is %q, %v", text, reply.Results, err)
	}
}

func TestCallsInTurnShareAStream(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		var last context.Context
		lab.start("n1", Config{}).Serve(&stub{
			propose: func(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
				last = ctx
				return echo(ctx, entry)
			},
		})
		replica := lab.start("fe1", Config{}).Replica("n1")

		for _, text := range []string{"one", "two", "three"} {
			expectEcho(t, replica, text)
			synctest.Wait()
			if last.Err() == nil {
				t.Error("the context of a call outlives it")
			}
			time.Sleep(time.Minute) // longer than every timeout of the call before
		}

		if kept := keptStreams(replica); len(kept) != 1 || kept[0] != 0 {
			t.Errorf("kept streams: %v, want only the first", kept)
		}
	})
}

func TestStreamsOfFailedCallsAreNotKept(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{}).Serve(&stub{
			propose: func(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
				switch string(entry) {
				case "late":
					time.Sleep(2 * time.Second)
				case "refused":
					return cluster.BatchReply{}, errors.New("no")
				}
				return echo(ctx, entry)
			},
		})
		replica := lab.start("fe1", Config{}).Replica("n1")

		for _, text := range []string{"late", "refused"} {
			expectEcho(t, replica, "before")

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := replica.Propose(ctx, []byte(text))
			cancel()
			kind(t, err, cluster.UnknownOutcome)
			if kept := keptStreams(replica); len(kept) > 0 {
				t.Errorf("%s: streams %v are kept", text, kept)
			}

			time.Sleep(2 * time.Second)
			expectEcho(t, replica, "after")
		}
	})
}

func TestFewStreamsAreKept(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{}).Serve(&stub{
			propose: func(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
				time.Sleep(time.Second)
				return echo(ctx, entry)
			},
		})
		replica := lab.start("fe1", Config{}).Replica("n1")

		for range 3 { // streams that were not ended would use up the node's limit
			for range maxStreams {
				go expectEcho(t, replica, "many")
			}
			time.Sleep(1500 * time.Millisecond)
		}

		if kept := keptStreams(replica); len(kept) != maxIdleStreams {
			t.Errorf("%d streams are kept, want %d", len(kept), maxIdleStreams)
		}
	})
}
