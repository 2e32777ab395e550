package frontend

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
)

// coreMetrics are the metrics of a Core.
type coreMetrics struct {
	batchSize  prometheus.Histogram
	decided    prometheus.Histogram
	split      prometheus.Counter
	noMajority prometheus.Counter
	relayed    prometheus.Counter
	suspicions prometheus.Counter
	rounds     prometheus.Counter
	ordered    prometheus.Counter
	queueFull  prometheus.Counter

	reports *prometheus.CounterVec // by kind
	wrong   *prometheus.CounterVec // by node
	strikes *prometheus.GaugeVec   // by node
}

// newCoreMetrics registers the metrics, unless registerer is nil.
func newCoreMetrics(registerer prometheus.Registerer) *coreMetrics {
	with := promauto.With(registerer)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: "dems_frontend_" + name, Help: help})
	}
	histogram := func(name, help string, first float64, buckets int) prometheus.Histogram {
		return with.NewHistogram(prometheus.HistogramOpts{
			Name: "dems_frontend_" + name, Help: help, Buckets: prometheus.ExponentialBuckets(first, 2, buckets),
		})
	}
	m := &coreMetrics{
		batchSize:  histogram("batch_commands", "Commands in a batch.", 1, 10),
		decided:    histogram("batch_seconds", "Time from the first proposal of a batch to its majority.", 0.0005, 14),
		split:      counter("batches_split_total", "Batches decided command by command for want of a majority."),
		noMajority: counter("no_majority_total", "Batches with at least one command that had no majority."),
		relayed:    counter("batches_relayed_total", "Batches relayed by a voter because the leader did not answer."),
		suspicions: counter("suspicions_total", "Times that the leader did not answer in time."),
		rounds:     counter("reads_retried_total", "Times that a read asked lagging nodes again."),
		ordered:    counter("reads_ordered_total", "Reads ordered through the log for want of a majority."),
		queueFull:  counter("reads_queue_full_total", "Reads sent to fewer nodes because too many waited for one."),
		reports: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_reports_total", Help: "Reports about wrong nodes and missing majorities, by kind.",
		}, []string{"kind"}),
		wrong: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_wrong_answers_total", Help: "Requests answered unlike the majority, by node.",
		}, []string{"node"}),
		strikes: with.NewGaugeVec(prometheus.GaugeOpts{
			Name: "dems_frontend_strikes", Help: "Wrong answers since the last right one, by node.",
		}, []string{"node"}),
	}
	for _, kind := range reportNames[cluster.WrongAnswerReport:] {
		m.reports.WithLabelValues(kind)
	}

	if registerer != nil {
		registerer.MustRegister(
			formerName("batches_forwarded_total", "batches_relayed_total", m.relayed),
			formerName("reads_asked_again_total", "reads_retried_total", m.rounds),
			formerName("reads_lane_full_total", "reads_queue_full_total", m.queueFull),
		)
	}
	return m
}

// renamed serves a metric without labels under a second name.
type renamed struct {
	prometheus.Metric
	description *prometheus.Desc
}

// formerName keeps dashboards working that use the name that a metric had in commit 0efb4f2.
func formerName(former, name string, metric prometheus.Metric) prometheus.Collector {
	help := "The former name of dems_frontend_" + name + "."
	return renamed{metric, prometheus.NewDesc("dems_frontend_"+former, help, nil, nil)}
}

func (r renamed) Desc() *prometheus.Desc              { return r.description }
func (r renamed) Describe(to chan<- *prometheus.Desc) { to <- r.description }
func (r renamed) Collect(to chan<- prometheus.Metric) { to <- r }

// begin has the metrics of a node exist before its first wrong answer. Prometheus cannot see the
// increase of a counter that begins at 1.
func (m *coreMetrics) begin(id cluster.NodeID) {
	m.wrong.WithLabelValues(string(id))
	m.strikes.WithLabelValues(string(id))
}
