package frontend

import (
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// Fake nodes report neither a version nor a highest feature level, so they count as too old for a raise. Only n2 is
// made to support the level. The error has to list all the others, and not just the leader n1.
func TestOldLeaderIsNamedWithAllBlockingNodes(t *testing.T) {
	withReadyFrontEnd(t, 4, func(h *harness) {
		h.fake.change(func() { h.node(2).lies.status = func(s *cluster.NodeStatus) { s.MaxLevel = cluster.MaxLevel } })
		h.fake.setReach(h.node(4), hanging)

		_, err := h.core.Change(h.t.Context(), cluster.Change{Kind: cluster.Raise})
		const want = `: node n1 runs version ""; node n3 runs version ""; node n4 does not respond.`
		if dems.CodeOf(err) != dems.UpgradeBlocked || !strings.Contains(err.Error(), want) {
			h.t.Error(err)
		}
	})
}
