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
	target faultTarget
	fields map[string]any // of the request to /v1/faults
	peers  peers
}

// faultTarget is the node that gets a fault.
type faultTarget int

const (
	onLeader faultTarget = iota
	onFollower
)

// peers are the servers whose connections to that node are cut or slow.
type peers int

const (
	everybody peers = iota
	theNodes        // front ends reach all
	frontEnds       // the nodes reach each other
)

var networkFaults = []networkFault{
	{"leader cut off from everybody", onLeader, map[string]any{"kind": "partition"}, everybody},
	{"leader cut off from the nodes", onLeader, map[string]any{"kind": "partition"}, theNodes},
	{"leader does not hear the nodes", onLeader, map[string]any{"kind": "partition", "direction": "incoming"}, theNodes},
	{"leader is not heard by the nodes", onLeader, map[string]any{"kind": "partition", "direction": "outgoing"}, theNodes},
	{"leader hears nobody", onLeader, map[string]any{"kind": "partition", "direction": "incoming"}, everybody},
	{"leader is heard by nobody", onLeader, map[string]any{"kind": "partition", "direction": "outgoing"}, everybody},
	{"leader cut off from the front ends", onLeader, map[string]any{"kind": "partition"}, frontEnds},
	{"follower cut off from the front ends", onFollower, map[string]any{"kind": "partition"}, frontEnds},
	{"follower hears nobody", onFollower, map[string]any{"kind": "partition", "direction": "incoming"}, everybody},
	{"follower is heard by nobody", onFollower, map[string]any{"kind": "partition", "direction": "outgoing"}, everybody},
	{"leader is far away", onLeader, map[string]any{"kind": "latency", "milliseconds": 20, "jitterMilliseconds": 20}, everybody},
	{"follower is far away", onFollower, map[string]any{"kind": "latency", "milliseconds": 100, "jitterMilliseconds": 50}, everybody},
}

// TestNetworkFaults cuts and slows the network of the leader and of a follower, in both directions
// and in one, by faults inside the process: every fault ends by itself, no request fails meanwhile,
// no answer is wrong, and no node is accused.
func TestNetworkFaults(t *testing.T) {
	duration := testscale.Of(time.Second, 3*time.Second)
	c := harness.StartDev(t, t.TempDir())
	outages := c.Outages()
	for _, fault := range networkFaults {
		t.Run(fault.name, func(t *testing.T) {
			leader := c.WaitForStableLeader()
			victim := leader
			if fault.target == onFollower {
				victim = c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
			}
			fields := maps.Clone(fault.fields)
			switch fault.peers {
			case theNodes:
				fields["peers"] = slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == victim })
			case frontEnds:
				fields["peers"] = []string{"frontends"}
			}
			fields["lastsMilliseconds"] = duration.Milliseconds()
			outages.Measure(func() {
				c.Fault(victim, "", fields) // fields has the kind
				over := time.NewTimer(duration)
				defer over.Stop()
				if fault.target == onLeader && fields["kind"] == "partition" && fault.peers != frontEnds { // else the nodes keep this leader
					c.WaitForNewLeader(leader)
				}
				outages.Settle()
				<-over.C
				c.WaitHealthy(20 * time.Second)
			})
		})
	}
	outages.FinishAndCheck("network faults", harness.OutageLimits{
		MedianPause:  harness.LongestPauseOfStop,
		LongestPause: harness.LongestPauseOfStop,
		SlowestRead:  harness.LongestPauseOfStop,
	})
}
