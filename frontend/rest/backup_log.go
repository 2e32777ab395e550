package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"dems/frontend/rest/internal/api"
	"dems/internal/stored/logfile"
)

// logAuditPeriod is how often the audit trail mentions each caller that reads the Raft log. The continuous backup sends
// several requests a second, which would bury all other lines.
const logAuditPeriod = time.Hour

type logSource interface {
	ReadLog(ctx context.Context, after uint64) (*logfile.Confirmed, error)
}

// backupLog serves the Raft log for the continuous backup.
type backupLog struct {
	cluster logSource

	mu          sync.Mutex
	periodBegan time.Time
	audited     map[string]bool // the callers that the audit trail has mentioned since then
}

// routes needs no limit of its own. A response has at most logfile.MaxReplyBytes, and admission.Served lets each caller
// have only a few at a time.
func (b *backupLog) routes() []route {
	return []route{{
		method: http.MethodGet, path: "/v1/snapshot/log", may: readers, stream: true, audited: true,
		parameters: []string{"after"}, serve: b.serve,
	}}
}

func (b *backupLog) serve(ctx context.Context, x *exchange) (err error) {
	var after uint64
	if x.query.Has("after") {
		text := x.query.Get("after")
		if after, err = strconv.ParseUint(text, 10, 63); err != nil {
			return api.Malformed("after must be the index of a log entry, not %s.", api.Shown(text))
		}
	}

	x.auditFields = []any{"after", after}
	x.skipsAudit = !b.isFirstInPeriod(x.caller())
	confirmed, err := b.cluster.ReadLog(ctx, after)
	if err != nil {
		return err
	}

	x.header.Set("Content-Type", "application/octet-stream")
	x.header.Set("Dems-Sequence", strconv.FormatUint(confirmed.Newest, 10))
	x.header.Set("Dems-Votes", fmt.Sprintf("%d/%d", confirmed.Agreeing, confirmed.Asked))
	_, pieces := confirmed.Encode()
	// This bypasses x.Write, which would wait while the same caller's full backup is being throttled.
	x.output = slices.Concat(pieces...)
	return nil
}

// isFirstInPeriod reports whether this is the first request of caller in the current logAuditPeriod.
func (b *backupLog) isFirstInPeriod(caller string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if time.Since(b.periodBegan) >= logAuditPeriod {
		b.periodBegan = time.Now()
		b.audited = make(map[string]bool)
	}
	isFirst := !b.audited[caller]
	b.audited[caller] = true
	return isFirst
}
