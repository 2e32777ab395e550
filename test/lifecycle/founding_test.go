package lifecycle

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// A new cluster sets its feature level with one of its first entries. These nodes are far apart, so they serve reads
// for a while before that. A request must then fail with unavailable, never upgrade_required.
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
		id, _ := dems.ParseEventID("TOR:gala") // level 1 has no custom IDs
		getEvent := dems.Command{Op: dems.GetEvent, By: manager, Event: dems.EventKey{Type: dems.Seminar, ID: id}}
		for range 1000 { // poll for at least 10 s
			reply, err := core.Read(t.Context(), getEvent)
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
