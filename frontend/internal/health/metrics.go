package health

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"dems/cluster"
	"dems/internal/trouble"
)

var (
	nodeHealthyMetric = prometheus.NewDesc("dems_frontend_node_healthy",
		"1 if the node is healthy, which means that the cluster could rely on it if another node "+
			"failed.", []string{"node"}, nil)
	nodeDegradedMetric = prometheus.NewDesc("dems_frontend_node_degraded",
		"1 if the node is unhealthy. The alarm is raised if it stays unhealthy for five minutes.", []string{"node"}, nil)
	nodeProblemMetric = prometheus.NewDesc("dems_frontend_node_problem",
		"1 if the node currently has the problem with this code.", []string{"node", "code"}, nil)
	serverProblemMetric = prometheus.NewDesc("dems_frontend_server_problem",
		"1 if this front end, its server or the whole cluster currently has the problem with this code.", []string{"code"}, nil)
	readyMetric = prometheus.NewDesc("dems_frontend_ready", "1 if the front end is ready to handle requests, as reported "+
		"by /readyz.", nil, nil)
)

// healthMetrics asks the nodes when the metrics are read. It implements prometheus.Collector.
type healthMetrics struct{ checker *Checker }

// Metrics returns a collector for the health metrics.
func (c *Checker) Metrics() prometheus.Collector { return healthMetrics{c} }

func (healthMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- nodeHealthyMetric
	to <- nodeDegradedMetric
	to <- nodeProblemMetric
	to <- serverProblemMetric
	to <- readyMetric
}

func (m healthMetrics) Collect(to chan<- prometheus.Metric) {
	gauge := func(metric *prometheus.Desc, holds bool, labels ...string) {
		value := 0.0
		if holds {
			value = 1
		}
		to <- prometheus.MustNewConstMetric(metric, prometheus.GaugeValue, value, labels...)
	}

	ctx := context.Background() // every request to a node has its own timeout
	status, voters := m.checker.survey(ctx)
	for _, node := range status.Nodes {
		if node.ID == "" {
			continue
		}
		gauge(nodeHealthyMetric, node.State == cluster.Healthy, string(node.ID))
		gauge(nodeDegradedMetric, trouble.IsDegraded(node), string(node.ID))
		for _, code := range cluster.ProblemCodes() {
			gauge(nodeProblemMetric, node.Problems.Has(code), string(node.ID), string(code))
		}
	}

	var own cluster.Problems
	for _, frontEnd := range status.FrontEnds {
		if frontEnd.ID == m.checker.FrontEnd {
			own = frontEnd.Problems
		}
	}
	for _, code := range trouble.ServerCodes() {
		gauge(serverProblemMetric, own.Has(code) || status.Problems.Has(code), string(code))
	}

	ready := true
	for _, check := range m.checker.readiness(ctx, voters) {
		ready = ready && check.Err == nil
	}
	gauge(readyMetric, ready)
}
