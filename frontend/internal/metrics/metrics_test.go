package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// TestFormerMetricNames checks that the metric names of earlier releases show the same values as the current names.
func TestFormerMetricNames(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	m := New(registry)
	m.Relayed.Add(1)
	m.Rounds.Add(2)
	m.QueueFull.Add(3)

	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		got[family.GetName()] = family.GetMetric()[0].GetCounter().GetValue()
	}

	for name, want := range map[string]float64{
		// Each line has the current name, and then the old one.
		"batches_relayed_total": 1, "batches_forwarded_total": 1,
		"reads_retried_total": 2, "reads_asked_again_total": 2,
		"reads_queue_full_total": 3, "reads_lane_full_total": 3,
	} {
		if value := got["dems_frontend_"+name]; value != want {
			t.Errorf("%s is %v, want %v", name, value, want)
		}
	}
}
