//go:build linux

package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// The groups of metricHead are a metric's name, help text, type and first sample.
	metricHead  = regexp.MustCompile(`(?m)^# HELP (dems_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`)
	metricLabel = regexp.MustCompile(`[{,](\w+)="`)
	metricName  = regexp.MustCompile(`"(dems_(?:node|frontend)_\w*[a-z])"`)
)

// metricLabelValues explains the values that cannot be guessed. Each row has the label, a value and its meaning.
var metricLabelValues = [][3]string{
	{"`towards`", "`servers`", "The certificate that nodes and front ends use to authenticate each other."},
	{"`towards`", "`clients`", "The HTTPS certificate that a front end presents to clients."},
	{"`kind`", "`wrong-answer`", "A node returned its first or second wrong result in a row."},
	{"`kind`", "`accusation`", "A node returned its third wrong result in a row."},
	{"`kind`", "`no-majority`", "No majority of the nodes agreed on a result."},
}

// writeMetrics writes the metrics that the servers of a running cluster serve.
func writeMetrics(t *testing.T, d *document) {
	s := newShell(t)
	// start_cluster is in testdata/helpers.sh. It leaves a token's Authorization header in the file "header".
	err := s.Run(`start_cluster --metrics-listen 127.0.0.1:9001
		curl -sS -H @header http://127.0.0.1:8080/metrics >"$SCRATCH/frontend"
		curl -sS http://127.0.0.1:9001/metrics >"$SCRATCH/node"`)
	if err != nil {
		t.Fatal(err)
	}

	d.paragraph("# Metrics")
	d.paragraph("To find out how to scrape these metrics with Prometheus, and what to alert on, see",
		"[Monitoring](../operating/monitoring.md). Front ends and nodes also expose the standard `go_` and `process_` metrics.")
	d.paragraph("## Terms")
	d.paragraph(
		"- A *command* is one operation, such as a booking. A front end groups commands into *batches*, and each batch becomes one",
		"  entry in the Raft log.",
		"- A [batch stream](../coding/batch.md) is something different: one HTTP request in which a client sends many operations,",
		"  one per line.",
		"- A *problem* is a fault that appears in the cluster status, and serious problems raise the *alarm*. For the codes, see",
		"  [Problems and the alarm](problems.md).",
		"- The history is stored in parts called *segments*. Each completed segment is a file.",
		"- Nodes discard [idempotency keys](../coding/retries.md#how-long-keys-are-kept) *early* if they run out of room for them.")
	d.paragraph("For the values of the `reason` label, see [Monitoring](../operating/monitoring.md#metrics-that-explain-slow-sales).",
		"These are the values of `towards`, and of the `kind` label of `dems_frontend_reports_total`:")
	d.table("Label", "Value", "Meaning")
	for _, row := range metricLabelValues {
		d.row(row[:]...)
	}

	frontEnd, node := parseScrape(s.File("frontend")), parseScrape(s.File("node"))
	inBoth := func(m metric) bool { return slices.Contains(frontEnd, m) && slices.Contains(node, m) }
	writeMetricTable(d, "Front end and node", frontEnd, inBoth)
	writeMetricTable(d, "Front end", frontEnd, func(m metric) bool { return !inBoth(m) })
	writeMetricTable(d, "Node", node, func(m metric) bool { return !inBoth(m) })

	// A metric with labels is not served before it has a value, so a scrape can miss it.
	for _, name := range sourceFiles(t) {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, match := range metricName.FindAllStringSubmatch(read(t, name), -1) {
			if !strings.Contains(d.String(), code(match[1])) {
				t.Errorf("%s: a new cluster does not serve %s; give it a value from the start", name, match[1])
			}
		}
	}
}

// metric holds the cells of one row of the reference.
type metric struct{ name, kind, labels, help string }

func writeMetricTable(d *document, heading string, metrics []metric, include func(metric) bool) {
	d.paragraph("## " + heading)
	d.table("Metric", "Type", "Labels", "Meaning")
	for _, m := range metrics {
		if include(m) {
			d.row(m.name, m.kind, m.labels, m.help)
		}
	}
}

func parseScrape(scrape string) []metric {
	var metrics []metric
	for _, match := range metricHead.FindAllStringSubmatch(scrape, -1) {
		name, help, kind, sample := match[1], match[2], match[3], match[4]

		var labels []string
		for _, label := range metricLabel.FindAllStringSubmatch(sample, -1) {
			labels = append(labels, label[1])
		}
		labels = slices.DeleteFunc(labels, func(label string) bool { return label == "le" }) // every histogram has it
		metrics = append(metrics, metric{code(name), kind, code(labels...), help})
	}
	return metrics
}
