package connlimit

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestWarningsAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		note := Enforce(Limits{Total: 1}, slog.New(slog.NewTextHandler(&log, nil)))
		connect := func() net.Conn {
			conn, _ := net.Pipe()
			note(conn, http.StateNew)
			return conn
		}

		for range 100 {
			connect()
		}
		time.Sleep(warningPeriod)
		note(connect(), http.StateActive)
		for range 100 {
			connect()
		}

		if strings.Count(log.String(), "idle ones are closed") != 2 || strings.Count(log.String(), "none is idle") != 1 {
			t.Error(log.String())
		}
	})
}

// exhausted is a listener whose process has no descriptor left, and which is then closed.
type exhausted struct {
	net.Listener
	asked bool
}

func (e *exhausted) Accept() (net.Conn, error) {
	if e.asked {
		return nil, net.ErrClosed
	}

	e.asked = true
	return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
}

func (*exhausted) Close() error { return nil }

func TestFailureToAcceptIsLogged(t *testing.T) {
	var log strings.Builder
	server := &http.Server{ErrorLog: ErrorLog(slog.New(slog.NewTextHandler(&log, nil)))}
	server.ErrorLog.Print("http: TLS handshake error")
	if err := server.Serve(&exhausted{}); !errors.Is(err, net.ErrClosed) {
		t.Fatal(err)
	}

	if !strings.Contains(log.String(), "too many open files") || strings.Contains(log.String(), "handshake") {
		t.Error(log.String())
	}
}

func TestACrowdTakesNoPlaceThatIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turnedAway := 0
		hooks := Hooks{IsCrowded: func() bool { return true }, TurnedAway: func() { turnedAway++ }}
		var log strings.Builder
		note := EnforceWith(Limits{Total: 4}, slog.New(slog.NewTextHandler(&log, nil)), hooks)
		open := map[string]net.Conn{}
		connect := func(name string, states ...http.ConnState) (closed string) {
			open[name], _ = net.Pipe()
			for _, state := range append([]http.ConnState{http.StateNew}, states...) {
				note(open[name], state)
			}
			for name, conn := range open {
				if conn.SetDeadline(time.Time{}) != nil {
					closed += name
					delete(open, name)
				}
			}
			return closed
		}

		connect("served long ago", http.StateActive, http.StateIdle)
		connect("waiting", http.StateActive)
		time.Sleep(inUseFor)
		connect("door", http.StateActive, http.StateIdle)
		connect("silent")
		for _, step := range [][2]string{{"first", "served long ago"}, {"second", "silent"}, {"third", "third"}} {
			if closed := connect(step[0], http.StateActive); closed != step[1] {
				t.Errorf("for the %s, %q was closed, want %q", step[0], closed, step[1])
			}
		}
		if turnedAway != 2 {
			t.Errorf("%d were counted", turnedAway)
		}
		if strings.Count(log.String(), "before their first request") != 1 {
			t.Errorf("the log does not say once that a newcomer was closed:\n%s", &log)
		}
	})
}
