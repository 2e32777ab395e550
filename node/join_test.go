package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node/storage"
	"dems/quorum"
	"dems/test/testcluster"
)

// peerWaitHandler is a log handler that signals when a node logs that it waits for its peers.
type peerWaitHandler struct {
	slog.Handler
	logged chan struct{}
}

func (w peerWaitHandler) Enabled(context.Context, slog.Level) bool { return true }

func (w peerWaitHandler) WithAttrs([]slog.Attr) slog.Handler { return w }

func (w peerWaitHandler) Handle(_ context.Context, record slog.Record) error {
	if strings.HasPrefix(record.Message, "waiting for peers") {
		select {
		case w.logged <- struct{}{}:
		default:
		}
	}
	return nil
}

// TestLaterIncarnationDoesNotConfirmNewCluster has n2, which has no data, ask n3 whether it has been a member. The
// cluster has removed and emptied n3, so n3 cannot know, and n2 must not bootstrap a new cluster.
func TestLaterIncarnationDoesNotConfirmNewCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logged := make(chan struct{}, 1)
		c := testcluster.New(t, testcluster.Config{Logger: func(string) slog.Handler { return peerWaitHandler{slog.DiscardHandler, logged} }})
		// Prepare n3's directory as a replacement leaves it. That takes a proof: n1 and n2 report a configuration
		// without n3, at an arbitrary index, and expect its second incarnation.
		statuses := make(map[cluster.NodeID]cluster.NodeStatus)
		for _, id := range []cluster.NodeID{"n1", "n2"} {
			statuses[id] = cluster.NodeStatus{
				ID: id, Incarnation: 1, Ready: true, Configuration: 9,
				Members:        []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}, {ID: "n2", Incarnation: 1, Suffrage: cluster.Voter}},
				MemberStatuses: []cluster.MemberStatus{{Node: "n3", Incarnation: 2, Condition: cluster.Expelled}},
			}
		}
		removal, err := quorum.ProveRemoval("n3", 1, c.IDs(), statuses)
		if err != nil {
			t.Fatal(err)
		}
		config := c.NodeConfig("n3")
		if err := storage.Empty(t.Context(), storage.Config{Dir: config.DataDir, ID: "n3", Cities: config.Cities}, removal, nil); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n3")
		c.Eventually("n3 waits as its second incarnation", func(ctx context.Context) error {
			status, err := c.Replica("n3").Status(ctx)
			if err == nil && (!status.Fresh || status.Incarnation != 2) {
				err = fmt.Errorf("%+v", status)
			}
			return err
		})
		c.StartNode("n2")
		select {
		case <-logged: // n2 has asked again and again
		case <-time.After(20 * time.Second):
			t.Error("n2 does not wait for its peers")
		}
		if status, err := c.Replica("n2").Status(t.Context()); err != nil || !status.Fresh {
			t.Errorf("n2 has made a cluster because of n3's answer: %+v, %v", status, err)
		}
	})
}
