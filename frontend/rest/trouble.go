package rest

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
	"dems/frontend/rest/internal/failurecount"
	"dems/internal/program/condition"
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
	failures *failurecount.Counter
	logger   *slog.Logger
	isRaised atomic.Bool                       // as of the last look
	outages  atomic.Pointer[[]cluster.Problem] // likewise

	alarmLog, failuresLog condition.Condition

	// turn guards the fields below. It is held while the nodes answer, and a mutex would stop virtual time meanwhile.
	turn     chan struct{}
	at       time.Time
	sentence string
	alarm    trouble.Alarm
}

func newTroubleWatch(status func(ctx context.Context) cluster.Status, config Config) *troubleWatch {
	w := &troubleWatch{
		status: status, failures: failurecount.NewCounter(config.Deadline), logger: config.Logger, turn: make(chan struct{}, 1),
	}
	promauto.With(config.Registry).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_alarm", Help: "1 if the alarm is raised, in which case /healthz/all returns 503.",
	}, func() float64 {
		if w.isRaised.Load() {
			return 1
		}
		return 0
	})
	return w
}

// assess returns the sentence and the alarm, which all callers share.
func (w *troubleWatch) assess(ctx context.Context) (sentence string, isRaised bool) {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()

	if time.Since(w.at) > troublePeriod {
		// Each question to a node has a timeout. A caller who leaves must not make the nodes look silent.
		status := w.status(context.WithoutCancel(ctx))
		w.at = time.Now()
		w.sentence = trouble.Sentence(status)
		w.isRaised.Store(w.alarm.Note(status, w.at))
		w.outages.Store(new(w.alarm.Problems()))
		w.log(status)
	}
	return w.sentence, w.isRaised.Load()
}

// observe returns the problems that the REST layer adds to the status.
func (w *troubleWatch) observe(canWrite bool) []cluster.Problem {
	if !canWrite {
		w.failures.NoteOutage()
	}

	problems := w.failures.Problems()
	if outages := w.outages.Load(); outages != nil {
		problems = append(problems, *outages...)
	}
	return problems
}

// log logs when requests begin and stop failing, and when the alarm is raised and cleared.
func (w *troubleWatch) log(status cluster.Status) {
	episode := w.failures.Episode()
	facts := []any{"first", episode.First, "last", episode.Last, "failures", episode.Count}
	switch failing := w.failures.Failing(); {
	case failing == "":
		w.failuresLog.ClearAfter(episode.Last.Sub(episode.First), w.logger, "requests have stopped failing", facts...)
	case time.Since(episode.Last) < 2*watchInterval: // a later reminder would make the failures seem to continue
		w.failuresLog.Report(w.logger, slog.LevelError, "requests keep failing for several users", append(facts, "routes", failing)...)
	}

	problems := trouble.Causes(status)
	switch {
	case !w.isRaised.Load():
		w.alarmLog.Clear(w.logger, "the alarm has cleared, because the cluster has been healthy for a minute")
	case problems != nil: // otherwise the alarm only waits for a healthy minute
		w.alarmLog.Report(w.logger, slog.LevelWarn, "the alarm is raised; run demsctl cluster status for advice",
			"problems", strings.Join(problems, ", "))
	}
}

// Watch looks at the cluster until ctx ends, so that the timers of the alarm run while nobody polls. Without it, only
// the requests count.
func (h *Handler) Watch(ctx context.Context) {
	for wait.For(ctx, watchInterval) {
		h.trouble.assess(ctx)
	}
}

func (w *troubleWatch) serveSentence(ctx context.Context, x *exchange) error {
	sentence, _ := w.assess(ctx)
	return x.encode(map[string]string{"trouble": sentence})
}

// serveAlarm says whether somebody has to be called. It needs no token, so it says nothing else.
func (w *troubleWatch) serveAlarm(ctx context.Context, x *exchange) error {
	answer := "ok"
	if _, isRaised := w.assess(ctx); isRaised {
		answer, x.status = "trouble", http.StatusServiceUnavailable
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	x.header.Set("Content-Type", "text/plain; charset=utf-8")
	x.output = append(x.output, answer...)
	return nil
}
