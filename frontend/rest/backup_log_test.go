package rest

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/internal/stored/logfile"
)

// ReadLog returns the one entry that follows after.
func (*restFake) ReadLog(_ context.Context, after uint64) (*logfile.Confirmed, error) {
	confirmed := &logfile.Confirmed{Newest: 812, Agreeing: 2, Asked: 3}
	confirmed.After = after
	confirmed.Add(&logfile.Entry{Index: after + 1, Data: []byte("secret")})
	return confirmed, nil
}

func TestBackupLog(t *testing.T) {
	h := newRESTTest(new(restFake))
	response, body := send(t, h, validCalls["getBackupLog"]) // with after=7
	got, err := logfile.Decode([]byte(body))
	if err != nil || got.After != 7 || got.Last != 8 {
		t.Fatalf("%+v, %v, want entry 8", got, err)
	}
	for name, want := range map[string]string{"Dems-Sequence": "812", "Dems-Votes": "2/3", "Cache-Control": "no-store"} {
		if got := response.Header.Get(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}

	for _, after := range []string{"-1", "x", "18446744073709551615"} { // an index must fit into 63 bits
		response, body := send(t, h, call{method: "GET", target: "/v1/snapshot/log?after=" + after})
		if response.StatusCode != http.StatusBadRequest {
			t.Errorf("after=%s: %d %s, want 400", after, response.StatusCode, body)
		}
	}
}

func TestBackupLogIsAuditedOnceAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), withTokens, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		for range 9 {
			for _, token := range []string{"auditor-token", "operator-token", "manager-token"} {
				send(t, h, validCalls["getBackupLog"].with(func(c *call) { c.headers = []string{"Authorization", "Bearer " + token} }))
			}
			time.Sleep(10 * time.Minute)
		}
		synctest.Wait()

		// The requests span 80 minutes, so permitted callers are logged at minutes 0 and 60. The manager is rejected,
		// and every rejection is logged.
		for role, want := range map[string]int{"auditor": 2, "operator": 2, "manager": 9} {
			if got := strings.Count(log.String(), " role="+role); got != want {
				t.Errorf("%d lines for the %s, want %d", got, role, want)
			}
		}
	})
}
