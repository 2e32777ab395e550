package rest

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
	"dems/internal/trouble"
	"dems/internal/wait"
)

const (
	// troublePeriod is how long a look at the cluster is used again. Anybody may ask for it, and it asks every node.
	troublePeriod = time.Second
	// watchInterval is how often Handler.Watch looks.
	watchInterval = trouble.NoteInterval
)

// troubleWatch serves the problems of the cluster to people who do not run it, to uptime services and to Prometheus.
type troubleWatch struct {
	status   func(ctx context.Context) cluster.Status
	isRaised atomic.Bool // as of the last look

	// turn guards the fields below. It is held while the nodes answer, and a mutex would stop virtual time meanwhile.
	turn     chan struct{}
	at       time.Time
	sentence string
	alarm    trouble.Alarm
}

func newTroubleWatch(status func(ctx context.Context) cluster.Status, registry *prometheus.Registry) *troubleWatch {
	w := &troubleWatch{status: status, turn: make(chan struct{}, 1)}
	promauto.With(registry).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_alarm", Help: "1 if the alarm is raised, in which case /healthz/all returns 503.",
	}, func() float64 {
		if w.isRaised.Load() {
			return 1
		}
		return 0
	})
	return w
}

// look returns the sentence and the alarm, which all callers share.
func (w *troubleWatch) look(ctx context.Context) (sentence string, isRaised bool) {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()

	if time.Since(w.at) > troublePeriod {
		// Each question to a node has a timeout. A caller who leaves must not make the nodes look silent.
		status := w.status(context.WithoutCancel(ctx))
		w.at = time.Now()
		w.sentence = trouble.Sentence(status)
		w.isRaised.Store(w.alarm.Note(status, w.at))
	}
	return w.sentence, w.isRaised.Load()
}

// Watch looks at the cluster until ctx ends, so that the timers of the alarm run while nobody polls. Without it, only
// the requests count.
func (h *Handler) Watch(ctx context.Context) {
	for wait.For(ctx, watchInterval) {
		h.trouble.look(ctx)
	}
}

func (w *troubleWatch) serveSentence(ctx context.Context, x *exchange) error {
	sentence, _ := w.look(ctx)
	return x.encode(map[string]string{"trouble": sentence})
}

// serveAlarm says whether somebody has to be called. It needs no token, so it says nothing else.
func (w *troubleWatch) serveAlarm(ctx context.Context, x *exchange) error {
	answer := "ok"
	if _, isRaised := w.look(ctx); isRaised {
		answer, x.status = "trouble", http.StatusServiceUnavailable
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	x.header.Set("Content-Type", "text/plain; charset=utf-8")
	x.output = append(x.output, answer...)
	return nil
}
