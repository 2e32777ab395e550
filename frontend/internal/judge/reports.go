package judge

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/work"
)

const (
	// ReportLimit is how many reports may wait for one node.
	ReportLimit = 32
	// reportTimeout bounds one report to one node.
	reportTimeout = 500 * time.Millisecond
	// noMajorityPause is the least time between two reports of the kind NoMajorityReport.
	noMajorityPause = time.Second
)

// reporter sends reports about wrong nodes to all nodes. No request waits for it.
type reporter struct {
	members *members.Tracker
	metrics *metrics.Set
	logger  *slog.Logger
	queues  members.Queues[cluster.Report]

	mu         sync.Mutex
	noMajority time.Time // when the last NoMajorityReport was queued
}

func newReporter(tracker *members.Tracker, group *work.Group, counts *metrics.Set, logger *slog.Logger) *reporter {
	r := &reporter{members: tracker, metrics: counts, logger: logger}
	r.queues = members.Queues[cluster.Report]{
		Workers: group, Limit: ReportLimit, Evict: evictReport, Send: r.send,
		Next: func(waiting []cluster.Report) (request, rest []cluster.Report) { return waiting, nil },
	}
	return r
}

// add queues report for every node.
func (r *reporter) add(report cluster.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if report.Kind == cluster.NoMajorityReport {
		now := time.Now()
		if now.Sub(r.noMajority) < noMajorityPause {
			return
		}
		r.noMajority = now
	}
	r.metrics.Reports.WithLabelValues(metrics.ReportNames[report.Kind]).Inc()
	for _, n := range r.members.View().Distinct() {
		r.queues.Add(n, report)
	}
}

// evictReport makes room for report in waiting, a full queue. It removes the oldest report about the same incarnation
// that is no more serious than the new one (an accusation is more serious than a wrong answer). If there is none, it
// removes the oldest of all.
func evictReport(waiting []cluster.Report, report cluster.Report) []cluster.Report {
	at := max(0, slices.IndexFunc(waiting, func(other cluster.Report) bool {
		return other.Node == report.Node && other.Incarnation == report.Incarnation && other.Kind <= report.Kind
	}))
	return slices.Delete(waiting, at, at+1)
}

func (r *reporter) send(ctx context.Context, n *members.Node, reports []cluster.Report) {
	for _, report := range reports {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		if err := n.Replica.Report(ctx, report); err != nil {
			r.logger.Debug("report", "node", n.Address, "kind", metrics.ReportNames[report.Kind], "error", err)
		}
		cancel()
	}
}
