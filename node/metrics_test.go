package node_test

import (
	"testing"
	"testing/synctest"

	"dems/node"
	"dems/test/testcluster"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricOfRecentVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		metrics := prometheus.NewRegistry()
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			if config.ID == "n1" {
				config.Metrics = metrics
			}
		}})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 2)))
		// The read waits until n1 has applied the booking. It then keeps results, so the metric is not 0.
		read(t, c, "n1", c.Propose(batch(2, book("MTL", 1))).Vote.Index, availability())

		families, err := metrics.Gather()
		if err != nil {
			t.Fatal(err)
		}
		values := map[string]float64{}
		for _, family := range families {
			values[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
		}

		if values["dems_node_recent_votes_bytes"] == 0 {
			t.Error("the node reports no recent results")
		}
	})
}
