package node

import (
	"fmt"

	"dems/cluster"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are a node's metrics for Prometheus. The registry has all of them, so that a node can be
// opened again in the same process.
type metrics struct {
	*prometheus.Registry
	factory     promauto.Factory
	apply       prometheus.Histogram
	store       prometheus.Histogram
	incidents   *prometheus.CounterVec
	earlyKeys   prometheus.Counter
	earlyKeyAge prometheus.Gauge
}

// latencies are buckets from 10 µs to 2.6 s.
var latencies = prometheus.ExponentialBuckets(10e-6, 4, 10)

func newMetrics() *metrics {
	registry := prometheus.NewRegistry()
	m := &metrics{Registry: registry, factory: promauto.With(registry)}
	m.apply = m.factory.NewHistogram(prometheus.HistogramOpts{
		Name: "dems_node_apply_seconds", Help: "Time to apply one log entry.", Buckets: latencies,
	})
	m.store = m.factory.NewHistogram(prometheus.HistogramOpts{
		Name: "dems_node_store_seconds", Help: "Time to write log entries durably, once per write.",
		Buckets: latencies,
	})
	m.incidents = m.factory.NewCounterVec(prometheus.CounterOpts{
		Name: "dems_node_incidents_total", Help: "New incidents since the node started, by kind.",
	}, []string{"kind"})
	for _, kind := range cluster.IncidentKinds() {
		m.incidents.WithLabelValues(kind.String())
	}

	m.earlyKeys = m.factory.NewCounter(prometheus.CounterOpts{
		Name: "dems_node_keys_forgotten_early_total",
		Help: "Idempotency keys that a full table has forgotten before their 24 hours, since the node started.",
	})
	m.earlyKeyAge = m.factory.NewGauge(prometheus.GaugeOpts{
		Name: "dems_node_key_forgotten_early_age_seconds",
		Help: "Age of the last key that was forgotten early; 0 if none was since the node started.",
	})
	return m
}

// watch adds the metrics of a node that are computed when they are read, and registers all.
func (m *metrics) watch(s *server) error {
	gauge := func(name, help string, labels prometheus.Labels, value func() float64) {
		m.factory.NewGaugeFunc(
			prometheus.GaugeOpts{Name: "dems_node_" + name, Help: help, ConstLabels: labels}, value)
	}
	gauge("applied_index", "Log index of the last applied entry.", nil,
		func() float64 { return float64(s.state.applied.get()) })
	gauge("term", "Raft term.", nil, func() float64 { return float64(s.raft().Term()) })
	gauge("is_leader", "1 while the node is the leader.", nil, func() float64 { return oneIf(s.raft().IsLeader()) })
	gauge("is_ready", "1 once the node has caught up with what it knew before its start.", nil,
		func() float64 { return oneIf(s.ready.Load()) })
	gauge("proposals_in_flight", "Proposals that wait for Raft.", nil,
		func() float64 { return float64(s.raft().Calls()) })
	gauge("queries_waiting", "Query calls being served.", nil, func() float64 { return float64(len(s.queries)) })
	recentBytes := func() float64 { return float64(s.state.recent.Size()) }
	gauge("recent_votes_bytes", "Results kept for recent votes.", nil, recentBytes)
	gauge("ring_bytes", "The former name of dems_node_recent_votes_bytes.", nil, recentBytes)
	m.watchHistory(s.state, gauge)
	m.MustRegister(cityLogSizes(s.state))
	for _, code := range cluster.ProblemCodes() {
		if code != cluster.Unreachable && code != cluster.CutOff { // only front ends see these
			gauge("problem", "1 while the node has a problem, by code.", prometheus.Labels{"code": string(code)},
				func() float64 { return oneIf(s.problems().Has(code)) })
		}
	}
	if s.config.Metrics == nil {
		return nil
	}
	if err := s.config.Metrics.Register(m); err != nil {
		return fmt.Errorf("node metrics: %w", err)
	}
	return nil
}

// watchHistory adds the metrics of the history.
func (m *metrics) watchHistory(s *stateMachine, gauge func(string, string, prometheus.Labels, func() float64)) {
	gauge("history_segments", "Sealed segments that the history has.", nil,
		func() float64 { return float64(len(s.segments.View().Sealed)) })
	gauge("history_missing_segments", "Sealed segments that the node lacks.", nil, func() float64 {
		gaps := s.segments.Gaps()
		return float64(len(gaps.Missing) + len(gaps.Lost))
	})
	gauge("history_bytes", "Size of the files of sealed segments.", nil,
		func() float64 { return float64(s.segments.Size()) })
	gauge("city_log_rendered_index", "Log index up to which all city logs are written, from level 2 on.", nil,
		func() float64 { return float64(s.renderer.Rendered()) })

	m.factory.NewCounterFunc(prometheus.CounterOpts{
		Name: "dems_node_history_fetched_segments_total", Help: "Segments that the node has fetched from its peers.",
	}, func() float64 { return float64(s.segments.Repaired()) })
}

// cityLogSizes has a gauge for each city that the state has when the metrics are read.
func cityLogSizes(state *stateMachine) prometheus.CollectorFunc {
	description := prometheus.NewDesc("dems_node_city_log_bytes", "Size of a city log.", []string{"city"}, nil)

	return func(gauges chan<- prometheus.Metric) {
		for _, named := range state.cities() {
			size := float64(state.cityLogSize(named.City))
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
