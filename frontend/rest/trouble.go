package rest

import (
	"context"
	"net/http"
	"sync"
	"time"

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

// troubleWatch serves the problems of the cluster to people who do not run it, and to uptime services.
type troubleWatch struct {
	status func(ctx context.Context) cluster.Status

	mu       sync.Mutex
	at       time.Time
	sentence string
	alarm    trouble.Alarm
	isRaised bool
}

// look returns the sentence and the alarm, which all who ask share.
func (w *troubleWatch) look(ctx context.Context) (sentence string, isRaised bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.at) > troublePeriod {
		// Each question to a node has a timeout. A caller who leaves must not make the nodes look silent.
		status := w.status(context.WithoutCancel(ctx))
		w.at = time.Now()
		w.sentence, w.isRaised = trouble.Sentence(status), w.alarm.Note(status, w.at)
	}
	return w.sentence, w.isRaised
}

// Watch looks at the cluster until ctx ends, so that /healthz/all knows since when a server is down. Without it, only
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
