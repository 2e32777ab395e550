package node_test

import (
	"testing"
	"testing/synctest"

	"dems/node"
	"dems/test/testcluster"

	"github.com/prometheus/client_golang/prometheus"
)

// TestFormerMetricName checks that a renamed metric is still reported under its old name, with the same value.
func TestFormerMetricName(t *testing.T) {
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

		former, successor := values["dems_node_ring_bytes"], values["dems_node_recent_votes_bytes"]
		if former == 0 || former != successor {
			t.Errorf("the former name has %v, its successor %v", former, successor)
		}
	})
}
