package rest

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
)

// restMetrics counts requests. Every label has a small, fixed set of values, whatever clients send.
type restMetrics struct {
	requests  *prometheus.CounterVec
	durations *prometheus.HistogramVec
	problems  *prometheus.CounterVec
}

// newRESTMetrics registers the metrics; inFlight returns how many requests are in progress.
func newRESTMetrics(registry *prometheus.Registry, inFlight func() float64) *restMetrics {
	with := promauto.With(registry)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_requests_in_flight", Help: "Number of requests to /v1 routes that are in progress.",
	}, inFlight)
	m := &restMetrics{
		requests: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_requests_total",
			Help: "Number of completed requests, by route, method and HTTP status class (such as 2xx).",
		}, []string{"route", "method", "class"}),
		durations: with.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "dems_frontend_request_duration_seconds",
			Help:    "Time from receiving a request's headers to sending the end of its response.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}, []string{"route", "method"}),
		problems: with.NewCounterVec(prometheus.CounterOpts{
			Name: "dems_frontend_problems_total", Help: "Number of requests that returned an error, by API error code. " +
				"These are not the problem codes in the cluster status.",
		}, []string{"code"}),
	}
	for _, code := range dems.Codes() {
		m.problems.WithLabelValues(code.String())
	}
	m.begin("unmatched", "any")
	return m
}

// begin creates the counters of a route with the value 0. If a counter first appeared with the value 1, Prometheus
// would miss that increase.
func (m *restMetrics) begin(path, method string) {
	for _, class := range [...]string{"2xx", "4xx", "5xx"} {
		m.requests.WithLabelValues(path, method, class)
	}
}

// observe counts a finished request. HEAD requests count as GET.
func (m *restMetrics) observe(x *exchange, duration time.Duration) {
	path, method := "unmatched", "any"
	if x.route != nil {
		path, method = x.route.path, x.route.method
	}
	m.requests.WithLabelValues(path, method, strconv.Itoa(x.status/100)+"xx").Inc()
	m.durations.WithLabelValues(path, method).Observe(duration.Seconds())
	if x.code != dems.OK {
		m.problems.WithLabelValues(x.code.String()).Inc()
	}
}
