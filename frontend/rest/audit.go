package rest

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/access"
	"dems/internal/wait"
)

// maxAuditLines is how many lines of the audit trail may wait to be written. More are lost.
const maxAuditLines = 4096

// flushTimeout is how long a log that blocks may delay a shutdown.
const flushTimeout = time.Second

// auditTrail logs rejected tokens, requests that change the cluster, and exports, within auditLimits. No request waits for
// the log. Lines are queued for a goroutine, which starts on demand and exits when the queue is empty.
type auditTrail struct {
	logger *slog.Logger
	lost   prometheus.Counter
	limits auditLimits
	public *publicAccess // knows the clients of proxies

	mu      sync.Mutex
	lines   [][]any
	omitted map[netip.Prefix]omission // nil while no summary is due
	summary *time.Timer
	written wait.Signal // closed when the goroutine ends; nil while none runs
}

func newAuditTrail(config Config, public *publicAccess) *auditTrail {
	t := &auditTrail{logger: config.Logger, public: public, lost: promauto.With(config.Registry).NewCounter(prometheus.CounterOpts{
		Name: "dems_frontend_audit_lost_total",
		Help: "Number of audit trail lines that were dropped because the log could not be written fast enough.",
	})}
	t.limits = newAuditLimits(config)
	return t
}

// note adds a finished request to the trail if it belongs there.
func (t *auditTrail) note(x *exchange) {
	refused := x.token != "" && (x.code == dems.Unauthenticated || x.code == dems.ForbiddenRole) || x.isUnverified()
	if !refused && (x.route == nil || !x.route.audited || x.skipsAudit) {
		return
	}
	if network, _ := t.public.networkOf(x.request); !t.limits.take(x, network) {
		t.omit(network, cmp.Or(x.caller(), network.String()))
		return
	}

	line := []any{"who", x.caller(), "role", x.who.Role.String(), "token", x.who.TokenID, "address", x.request.RemoteAddr,
		"method", x.request.Method, "path", x.loggedPath(), "status", x.status, "code", x.code.String(),
		"sequence", x.header.Get("Dems-Sequence")}
	line = append(line, x.auditFields...)
	if refused {
		line = append(line, "reason", cmp.Or(access.Reason(x.failure), x.code.Advice()))
	}
	if client, isForwarded, _ := t.public.clientOf(x.request); isForwarded {
		line = append(line, "client", client.WithZone("").String()) // a zone can be any text
	}
	t.enqueue(append(line, "id", x.loggedID()))
}

func (t *auditTrail) enqueue(line []any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.lines) == maxAuditLines {
		t.lost.Inc()
		return
	}
	t.lines = append(t.lines, line)
	if t.written == nil {
		t.written = wait.NewSignal()
		go t.write()
	}
}

func (t *auditTrail) write() {
	for {
		t.mu.Lock()
		lines := t.lines
		t.lines = nil
		if len(lines) == 0 {
			close(t.written)
			t.written = nil
		}
		t.mu.Unlock()
		if len(lines) == 0 {
			return
		}
		for _, line := range lines {
			t.log(line)
		}
	}
}

// log writes one line. It calls the slog.Handler directly, because slog.Logger discards the error that reports a
// dropped line.
func (t *auditTrail) log(line []any) {
	ctx, handler := context.Background(), t.logger.Handler()
	record := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	record.Add(line...)

	if handler.Enabled(ctx, record.Level) && handler.Handle(ctx, record) != nil {
		t.lost.Inc()
	}
}

// flush waits until the queued lines have been written, for at most flushTimeout.
func (t *auditTrail) flush() {
	t.summarize()
	t.mu.Lock()
	written := t.written
	t.mu.Unlock()
	if written != nil {
		written.Wait(context.Background(), flushTimeout)
	}
}
