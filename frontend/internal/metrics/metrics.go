package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
)

// Set are the metrics that the parts of a front end count.
type Set struct {
	BatchSize  prometheus.Histogram
	Decided    prometheus.Histogram
	Depth      prometheus.Gauge
	Split      prometheus.Counter
	NoMajority prometheus.Counter
	Relayed    prometheus.Counter
	Suspicions prometheus.Counter
	Rounds     prometheus.Counter
	Ordered    prometheus.Counter
	Failed     prometheus.Counter
	QueueFull  prometheus.Counter

	Reports *prometheus.CounterVec // by kind
	Wrong   *prometheus.CounterVec // by node
	Strikes *prometheus.GaugeVec   // by node
}

// New registers the metrics, unless registerer is nil.
func New(registerer prometheus.Registerer) *Set {
	with := promauto.With(registerer)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: "dems_frontend_" + name, Help: help})
	}
	histogram := func(name, help string, first float64, buckets int) prometheus.Histogram {
		return with.NewHistogram(prometheus.HistogramOpts{
			Name: "dems_frontend_" + name, Help: help, Buckets: prometheus.ExponentialBuckets(first, 2, buckets),
		})
	}
	m := &Set{
		BatchSize: histogram("batch_commands", "Number of commands in each batch.", 1, 10),
		Decided: histogram("batch_seconds", "Time from first proposing a batch until a majority agrees on "+
			"its results.", 0.0005, 14),
		Split: counter("batches_split_total", "Batches whose results had to be compared one command at a time, because no "+
			"majority agreed on the whole batch."),
		NoMajority: counter("no_majority_total", "Batches in which at least one command had no majority result."),
		Failed: counter("commands_failed_total", "Commands that were rejected because they triggered a bug on a majority "+
			"of the nodes."),
		Relayed: counter("batches_relayed_total", "Batches that were relayed through another voting node because the leader "+
			"did not respond."),
		Suspicions: counter("suspicions_total", "Number of times that the leader did not respond in time."),
		Rounds:     counter("reads_retried_total", "Number of times that a read was sent again to nodes that were lagging behind."),
		Ordered: counter("reads_ordered_total", "Reads that had to go through the Raft log because no majority agreed "+
			"on the result."),
		QueueFull: counter("reads_queue_full_total", "Reads that skipped a node because its queue was full."),
		Depth: with.NewGauge(prometheus.GaugeOpts{
			Name: "dems_frontend_batch_depth", Help: "Maximum number of batches in flight: 1, or more if the latency to the " +
				"nodes is high.",
		}),
		Reports: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_reports_total", Help: "Reports that a node returned wrong results or that no majority " +
				"agreed, by kind.",
		}, []string{"kind"}),
		Wrong: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_wrong_answers_total", Help: "Requests for which a node's result differed from the " +
				"majority's, by node.",
		}, []string{"node"}),
		Strikes: with.NewGaugeVec(prometheus.GaugeOpts{
			Name: "dems_frontend_strikes", Help: "Number of incorrect results since the last correct one, by node.",
		}, []string{"node"}),
	}
	m.Depth.Set(1)
	for _, kind := range ReportNames[cluster.WrongAnswerReport:] {
		m.Reports.WithLabelValues(kind)
	}

	if registerer != nil {
		registerer.MustRegister(
			formerName("batches_forwarded_total", "batches_relayed_total", m.Relayed),
			formerName("reads_asked_again_total", "reads_retried_total", m.Rounds),
			formerName("reads_lane_full_total", "reads_queue_full_total", m.QueueFull),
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
	help := "The previous name of dems_frontend_" + name + "."
	return renamed{metric, prometheus.NewDesc("dems_frontend_"+former, help, nil, nil)}
}

func (r renamed) Desc() *prometheus.Desc              { return r.description }
func (r renamed) Describe(to chan<- *prometheus.Desc) { to <- r.description }
func (r renamed) Collect(to chan<- prometheus.Metric) { to <- r }

// Begin has the metrics of a node exist before its first wrong answer. Prometheus cannot see the
// increase of a counter that begins at 1.
func (m *Set) Begin(id cluster.NodeID) {
	m.Wrong.WithLabelValues(string(id))
	m.Strikes.WithLabelValues(string(id))
}

// ReportNames are the values of the label kind.
var ReportNames = [...]string{
	cluster.WrongAnswerReport: "wrong-answer",
	cluster.AccusationReport:  "accusation",
	cluster.NoMajorityReport:  "no-majority",
}
