package node

import (
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/node/internal/archive"
	"dems/node/internal/state"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are a node's metrics for Prometheus. They have a registry of their own, which is registered with
// Config.Metrics as one collector. Close can thus unregister them all, and the node can be opened again in the same
// process.
type metrics struct {
	*prometheus.Registry
	factory  promauto.Factory
	applying state.Metrics        // updated by the state.Applier
	store    prometheus.Histogram // the duration of writes to the Raft log
}

// latencies are buckets from 10 µs to 2.6 s.
var latencies = prometheus.ExponentialBuckets(10e-6, 4, 10)

func newMetrics() *metrics {
	registry := prometheus.NewRegistry()
	m := &metrics{Registry: registry, factory: promauto.With(registry)}
	m.applying.Apply = m.factory.NewHistogram(prometheus.HistogramOpts{
		Name: "dems_node_apply_seconds", Help: "Time taken to execute one Raft log entry.", Buckets: latencies,
	})
	m.store = m.factory.NewHistogram(prometheus.HistogramOpts{
		Name: "dems_node_store_seconds", Help: "Time taken to write new Raft log entries and sync them to disk.",
		Buckets: latencies,
	})
	m.applying.Incidents = m.factory.NewCounterVec(prometheus.CounterOpts{
		Name: "dems_node_incidents_total", Help: "Number of incidents recorded since the node started, by kind.",
	}, []string{"kind"})
	for _, kind := range cluster.IncidentKinds() {
		m.applying.Incidents.WithLabelValues(kind.String())
	}

	m.applying.EarlyKeys = m.factory.NewCounter(prometheus.CounterOpts{
		Name: "dems_node_keys_forgotten_early_total",
		Help: "Number of idempotency keys that were discarded early since the node started.",
	})
	m.applying.EarlyKeyAge = m.factory.NewGauge(prometheus.GaugeOpts{
		Name: "dems_node_key_forgotten_early_age_seconds",
		Help: "Age of the idempotency key that was most recently discarded early, or 0 if this has not happened since the " +
			"node started.",
	})
	return m
}

// registerMetrics adds the metrics that are computed on demand, and registers all metrics with Config.Metrics.
func (n *Node) registerMetrics() error {
	m := n.metrics
	gauge := func(name, help string, labels prometheus.Labels, value func() float64) {
		m.factory.NewGaugeFunc(
			prometheus.GaugeOpts{Name: "dems_node_" + name, Help: help, ConstLabels: labels}, value)
	}
	gauge("applied_index", "Index of the last Raft log entry that the node has executed.", nil,
		func() float64 { return float64(n.state.Applied()) })
	gauge("term", "The current Raft term, a number that increases with each leader "+
		"election.", nil, func() float64 { return float64(n.raft.Member().Term()) })
	gauge("is_leader", "1 if the node is the leader.", nil,
		func() float64 { return oneIf(n.raft.Member().IsLeader()) })
	gauge("is_ready", "1 if the node has finished starting up, and has caught up to where it was before it stopped.", nil,
		func() float64 { return oneIf(n.phase.Ready.Load()) })
	gauge("proposals_in_flight", "Number of new log entries that the node has submitted to Raft and is still waiting for.", nil,
		func() float64 { return float64(n.raft.Member().Calls()) })
	gauge("queries_waiting", "Number of read requests from front ends that the node is currently "+
		"handling.", nil, func() float64 { return float64(len(n.queries)) })
	gauge("recent_votes_bytes", "Size of the results of recent Raft log entries, which the node keeps in "+
		"memory.", nil, func() float64 { return float64(n.applier.Recent.Size()) })
	m.addHistoryMetrics(n.archive, gauge)
	m.MustRegister(cityLogSizes(n.state.Cities, n.archive.CityLogSize))
	ofFrontEnds := []cluster.ProblemCode{cluster.Unreachable, cluster.CutOff, cluster.CannotLead, cluster.Deposed}
	for _, code := range cluster.ProblemCodes() {
		if !slices.Contains(ofFrontEnds, code) { // only a front end can detect those
			gauge("problem", "1 if the node currently has the problem with this code.", prometheus.Labels{"code": string(code)},
				func() float64 { return oneIf(n.watch.Problems().Has(code)) })
		}
	}
	if n.config.Metrics == nil {
		return nil
	}
	if err := n.config.Metrics.Register(m); err != nil {
		return fmt.Errorf("node metrics: %w", err)
	}
	return nil
}

// addHistoryMetrics adds the metrics of the history. gauge adds one gauge, given its name, help, labels and value.
func (m *metrics) addHistoryMetrics(a *archive.Archive, gauge func(string, string, prometheus.Labels, func() float64)) {
	gauge("history_segments", "Number of completed segments in the history.", nil,
		func() float64 { return float64(len(a.History().Sealed)) })
	gauge("history_missing_segments", "Number of completed history segments that are missing on this node.", nil,
		func() float64 { return float64(a.MissingSegments()) })
	gauge("history_bytes", "Total size of the completed history segments on disk.", nil,
		func() float64 { return float64(a.SegmentBytes()) })
	gauge("city_log_rendered_index", "Index of the last Raft log entry that has been written out to the city logs.", nil,
		func() float64 { return float64(a.Rendered()) })

	m.factory.NewCounterFunc(prometheus.CounterOpts{
		Name: "dems_node_history_fetched_segments_total", Help: "Number of history segments that the node has fetched " +
			"from other nodes.",
	}, func() float64 { return float64(a.FetchedSegments()) })
}

// cityLogSizes returns a collector with one gauge per city. It calls cities at each collection, because cities can be
// added while the node runs.
func cityLogSizes(cities func() dems.Cities, sizeOf func(dems.City) int64) prometheus.CollectorFunc {
	description := prometheus.NewDesc("dems_node_city_log_bytes", "Size of each city's log files.", []string{"city"}, nil)

	return func(gauges chan<- prometheus.Metric) {
		for _, named := range cities() {
			size := float64(sizeOf(named.City))
			gauges <- prometheus.MustNewConstMetric(description, prometheus.GaugeValue, size, named.City.String())
		}
	}
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
