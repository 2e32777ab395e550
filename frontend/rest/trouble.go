package rest

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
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
	// troublePeriod is how long assess caches its result. Fetching the status contacts every node, and /healthz/all
	// needs no token.
	troublePeriod = time.Second
	// watchInterval is how often Handler.Watch updates the alarm.
	watchInterval = trouble.NoteInterval
)

// troubleWatch maintains the alarm, which says that the cluster needs an operator. It reports the cluster's problems in
// three forms: a sentence for managers (/v1/trouble), an HTTP status for uptime monitors (/healthz/all), and a metric
// for Prometheus.
type troubleWatch struct {
	status   func(ctx context.Context) cluster.Status
	failures *failurecount.Counter
	logger   *slog.Logger
	isRaised atomic.Bool                       // the state of the alarm after the last call of assess
	outages  atomic.Pointer[[]cluster.Problem] // the RepeatedOutages problem, if any, after that call
	spent    atomic.Pointer[string]            // see signInProblem

	alarmLog, failuresLog condition.Condition

	// turn is a lock for the fields below, and is held while waiting for the nodes. It is a channel because in tests,
	// testing/synctest doesn't advance its clock while a goroutine is blocked on a mutex.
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

// assess returns a one-sentence summary of the cluster's problems, and whether the alarm is raised. If its cached
// result is older than troublePeriod, it first fetches the cluster status and updates the alarm.
func (w *troubleWatch) assess(ctx context.Context) (sentence string, isRaised bool) {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()

	if time.Since(w.at) > troublePeriod {
		// Ignore cancellation, or a caller that disconnects would make the nodes appear unreachable to all callers.
		// Each request to a node has its own timeout.
		status := w.status(context.WithoutCancel(ctx))
		w.at = time.Now()
		w.sentence = trouble.Sentence(status)
		w.isRaised.Store(w.alarm.Note(status, w.at))
		w.outages.Store(new(w.alarm.Problems()))
		w.spent.Store(new(describeSpentBudget(status)))
		w.log(status)
	}
	return w.sentence, w.isRaised.Load()
}

// signInProblem says which front end has spent a budget for sign-in messages, or returns "".
func (w *troubleWatch) signInProblem(ctx context.Context) string {
	w.assess(ctx)
	return *w.spent.Load()
}

func describeSpentBudget(status cluster.Status) string {
	for _, frontEnd := range status.FrontEnds {
		for _, problem := range frontEnd.Problems.All() {
			if problem.Code == cluster.SignInBudgetSpent {
				return "Front end " + frontEnd.ID + " is not sending all sign-in messages. " + problem.Detail
			}
		}
	}
	return ""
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
	case time.Since(episode.Last) < 2*watchInterval:
		// Failing lists a route for minutes after its last failure. Logging that again would suggest new failures.
		w.failuresLog.Report(w.logger, slog.LevelError, "requests keep failing for several users", append(facts, "routes", failing)...)
	}

	problems := trouble.Causes(status)
	switch {
	case !w.isRaised.Load():
		w.alarmLog.Clear(w.logger, "the alarm has cleared, because the cluster has been healthy for a minute")
	case problems != nil: // with no problems left, the alarm is just waiting for a healthy minute to clear
		w.alarmLog.Report(w.logger, slog.LevelWarn, "the alarm is raised; run demsctl cluster status for advice",
			"problems", strings.Join(problems, ", "))
	}
}

// Watch updates the alarm periodically until ctx is done, so that the alarm's timers advance even if nobody polls it.
// Without Watch, the alarm is updated only by requests to /healthz/all and /v1/trouble.
//
// With Config.Mailer, it also sends the email to guests. It should then return before the cluster is stopped.
func (h *Handler) Watch(ctx context.Context) {
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() { h.mail.outbox.Run(ctx) })

	for wait.For(ctx, watchInterval) {
		h.trouble.assess(ctx)
	}
}

func (w *troubleWatch) serveSentence(ctx context.Context, x *exchange) error {
	sentence, _ := w.assess(ctx)
	return x.encode(map[string]string{"trouble": sentence})
}

// serveAlarm serves /healthz/all, which shows whether the cluster needs an operator. The route needs no token, so it
// reveals no details.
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
