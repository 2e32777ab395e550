package frontend

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// These are log indexes of topologies. Both are beyond the fake cluster's own configuration, so they replace it.
const (
	confirmedIndex   = 100 // all members report this topology
	unconfirmedIndex = 200 // only one does
)

// withDelays is like withReadyFrontEnd with three nodes, but calls take time. Virtual time therefore passes even if
// the front end polls without a pause.
func withDelays(t *testing.T, test func(h *harness)) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, 3)}
		defer h.stop()
		h.fake.delayBy(rand.New(rand.NewPCG(1, 1)), 2*time.Millisecond)
		h.core = h.start("fe1")
		h.awaitReady(h.core)
		test(h)
	})
}

// reportSites makes n report a topology with the three members, and with additional sites. index is its log index.
func (h *harness) reportSites(n *fakeNode, index uint64, additional ...cluster.Site) {
	topology := cluster.Topology{
		Level: cluster.Floor, Cluster: cluster.ID{1}, Index: index, Cities: dems.DefaultCities().String(),
	}
	for number := 1; number <= 3; number++ {
		member := h.node(number)
		topology.Sites = append(topology.Sites, cluster.Site{Node: member.id, Phase: cluster.Joined, Address: member.address})
	}
	topology.Sites = append(topology.Sites, additional...)

	h.fake.setLies(n, lies{status: func(status *cluster.NodeStatus) {
		status.Configuration, status.Topology = index, topology
	}})
}

// dialsDuring returns how often the front end dials address while the given time passes.
func (h *harness) dialsDuring(span time.Duration, address string) (dials int) {
	h.fake.change(func() { h.fake.dialled[address] = 0 })
	time.Sleep(span)
	h.fake.change(func() { dials = h.fake.dialled[address] })
	return dials
}

// An operator has added n4 at an address that leads to the member n2. The front end must not take n2 for n4, nor keep
// reconnecting to that address.
func TestMemberAtTheAddressOfAJoiningNode(t *testing.T) {
	withDelays(t, func(h *harness) {
		joining := cluster.Site{Node: "n4", Phase: cluster.Joining, Address: "host4:7000"}
		h.fake.change(func() { h.fake.aliases = map[string]string{joining.Address: h.node(2).address} })
		for number := 1; number <= 3; number++ {
			h.reportSites(h.node(number), confirmedIndex, joining)
		}
		h.fake.setReach(h.node(2), dead) // so that the front end loses n2 at its own address
		waitForPolls()

		// The member's own address now leads nowhere, so it is reached only at that of the joining node.
		h.fake.change(func() { h.fake.aliases[h.node(2).address], h.node(2).reach = "nowhere:7000", up })
		waitForPolls()
		if view := h.core.members.View(); view.Find("n2").Address != joining.Address || view.Find("n4").Peer().Answers {
			h.t.Errorf("n2 is at %s, and n4 responds: %t", view.Find("n2").Address, view.Find("n4").Peer().Answers)
		}
		equal(h.t, 0, h.dialsDuring(5*members.PollInterval, joining.Address))
	})
}

// One node reports an additional site, at whose address a node responds that the confirmed topology doesn't have.
func TestStrangerAtAnUnconfirmedAddress(t *testing.T) {
	withDelays(t, func(h *harness) {
		for number := 1; number <= 3; number++ {
			h.reportSites(h.node(number), confirmedIndex)
		}
		waitForPolls()

		var stranger *fakeNode
		h.fake.change(func() { stranger = h.fake.addNode() })
		h.reportSites(stranger, confirmedIndex)
		h.reportSites(h.node(3), unconfirmedIndex, cluster.Site{Node: "n9", Phase: cluster.Joining, Address: stranger.address})

		const span = 5 * members.PollInterval
		// The front end tries the address again, but with pauses.
		if dials := h.dialsDuring(span, stranger.address); dials < 2 || dials > int(span/members.RefreshInterval) {
			h.t.Errorf("the address was dialled %d times in %v", dials, span)
		}
	})
}
