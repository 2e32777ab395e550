package lifecycle

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// TestNewClusterAsksForNoUpgrade sends requests of level 3 from the first moment. The nodes are far apart, so
// they answer reads for a while before the leader has ordered the level.
func TestNewClusterAsksForNoUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{})
		for _, from := range c.IDs() {
			for _, to := range c.IDs() {
				c.Network.SetLink(c.Address(from), c.Address(to), faultnet.Link{Delay: 20 * time.Millisecond})
			}
			c.StartNode(from)
		}
		core := c.Core("fe1")

		manager, _ := dems.ParseUserID("TORM0001")
		id, _ := dems.ParseEventID("TOR:gala")
		look := dems.Command{Op: dems.GetEvent, By: manager, Event: dems.EventKey{Type: dems.Seminar, ID: id}}
		for range 1000 {
			reply, err := core.Read(t.Context(), look)
			if err == nil && reply.Result.Code == dems.EventNotFound {
				return
			}
			if dems.CodeOf(err) != dems.Unavailable {
				t.Fatalf("got %v and the error %v, want unavailable or event_not_found", reply.Result.Code, err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		t.Fatal("the cluster was never founded")
	})
}
