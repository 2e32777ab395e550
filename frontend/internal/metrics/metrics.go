package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
)

// Set holds the metrics that the components of a front end update. The help texts in New describe them.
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
		Decided: histogram("batch_seconds", "Time from when the front end first sends a batch until a majority of the "+
			"nodes agree on its results.", 0.0005, 14),
		Split: counter("batches_split_total", "Number of batches whose results were compared one command at a time, "+
			"because no majority of the nodes agreed on the batch as a whole."),
		NoMajority: counter("no_majority_total", "Number of batches in which the nodes failed to reach a majority on the "+
			"result of at least one command."),
		Failed: counter("commands_failed_total", "Number of commands that were rejected because they triggered a bug on a "+
			"majority of the nodes."),
		Relayed: counter("batches_relayed_total", "Number of batches that were sent to the leader through another node, "+
			"because the leader did not respond directly."),
		Suspicions: counter("suspicions_total", "Number of times that the leader did not respond in time."),
		Rounds:     counter("reads_retried_total", "Number of times that a read was sent again to nodes that were lagging behind."),
		Ordered: counter("reads_ordered_total", "Number of short reads that were retried at a common index of the Raft log, "+
			"because the data changed too fast for a majority of the nodes to agree."),
		QueueFull: counter("reads_queue_full_total", "Number of times that a read was not sent to a node because too many "+
			"reads were already queued for that node."),
		Depth: with.NewGauge(prometheus.GaugeOpts{
			Name: "dems_frontend_batch_depth", Help: "Maximum number of batches that the front end can have in progress " +
				"at a time. It is 1 unless the network latency to the nodes is high.",
		}),
		Reports: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_reports_total", Help: "Number of times that the front end has told the nodes that their " +
				"results disagree, by kind of report.",
		}, []string{"kind"}),
		Wrong: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_wrong_answers_total", Help: "Number of requests for which the node's result differed " +
				"from the majority's.",
		}, []string{"node"}),
		Strikes: with.NewGaugeVec(prometheus.GaugeOpts{
			Name: "dems_frontend_strikes", Help: "Number of wrong results that the node has returned since its last " +
				"correct one.",
		}, []string{"node"}),
	}
	m.Depth.Set(1)
	for _, kind := range ReportNames[cluster.WrongAnswerReport:] {
		m.Reports.WithLabelValues(kind)
	}
	return m
}

// InitNode creates the metrics of the node id with the value 0. If a counter first appeared with the value 1,
// Prometheus would not see that as an increase, and would miss the node's first wrong result.
func (m *Set) InitNode(id cluster.NodeID) {
	m.Wrong.WithLabelValues(string(id))
	m.Strikes.WithLabelValues(string(id))
}

// ReportNames are the values of the label "kind" of Set.Reports, indexed by cluster.ReportKind.
var ReportNames = [...]string{
	cluster.WrongAnswerReport: "wrong-answer",
	cluster.AccusationReport:  "accusation",
	cluster.NoMajorityReport:  "no-majority",
}
