//go:build linux

package reliability

import (
	"maps"
	"slices"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// networkFault is one case of TestNetworkFaults.
type networkFault struct {
	name   string
	leader bool // the fault hits the leader, else a follower
	fields map[string]any
	peers  peers
}

// peers are the other ends of the lines that are cut or slow.
type peers int

const (
	everybody peers = iota
	theNodes        // front ends reach all
	frontEnds       // the nodes reach each other
)

var networkFaults = []networkFault{
	{"leader cut off from everybody", true, map[string]any{"kind": "partition"}, everybody},
	{"leader cut off from the nodes", true, map[string]any{"kind": "partition"}, theNodes},
	{"leader does not hear the nodes", true, map[string]any{"kind": "partition", "direction": "incoming"}, theNodes},
	{"leader is not heard by the nodes", true, map[string]any{"kind": "partition", "direction": "outgoing"}, theNodes},
	{"leader hears nobody", true, map[string]any{"kind": "partition", "direction": "incoming"}, everybody},
	{"leader is heard by nobody", true, map[string]any{"kind": "partition", "direction": "outgoing"}, everybody},
	{"leader cut off from the front ends", true, map[string]any{"kind": "partition"}, frontEnds},
	{"follower cut off from the front ends", false, map[string]any{"kind": "partition"}, frontEnds},
	{"follower hears nobody", false, map[string]any{"kind": "partition", "direction": "incoming"}, everybody},
	{"follower is heard by nobody", false, map[string]any{"kind": "partition", "direction": "outgoing"}, everybody},
	{"leader is far away", true, map[string]any{"kind": "latency", "milliseconds": 20, "jitterMilliseconds": 20}, everybody},
	{"follower is far away", false, map[string]any{"kind": "latency", "milliseconds": 100, "jitterMilliseconds": 50}, everybody},
}

// TestNetworkFaults cuts and slows the network of the leader and of a follower, in both directions
// and in one, by faults inside the process: every fault ends by itself, no request fails meanwhile,
// no answer is wrong, and no node is accused.
func TestNetworkFaults(t *testing.T) {
	duration := testscale.Of(time.Second, 3*time.Second)
	c := harness.StartDev(t, t.TempDir())
	o := c.Outages()
	for _, happens := range networkFaults {
		t.Run(happens.name, func(t *testing.T) {
			leader := c.Leading()
			victim := leader
			if !happens.leader {
				victim = c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
			}
			fields := maps.Clone(happens.fields)
			switch happens.peers {
			case theNodes:
				fields["peers"] = slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == victim })
			case frontEnds:
				fields["peers"] = []string{"frontends"}
			}
			fields["lastsMilliseconds"] = duration.Milliseconds()
			o.Measure(func() {
				c.Fault(victim, "", fields)
				over := time.NewTimer(duration)
				defer over.Stop()
				if happens.leader && fields["kind"] == "partition" && happens.peers != frontEnds { // else the nodes keep this leader
					c.WaitLed(leader)
				}
				o.Settle()
				<-over.C
				c.WaitHealthy(20 * time.Second)
			})
		})
	}
	o.Expect("network faults", harness.LongestPauseOfStop, harness.LongestPauseOfStop, harness.LongestPauseOfStop)
}
