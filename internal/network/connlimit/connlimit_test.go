package connlimit

import (
	"errors"
	"fmt"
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

// lobby has named connections under a limit.
type lobby struct {
	note       func(net.Conn, http.ConnState)
	open       map[string]net.Conn
	turnedAway int
	log        strings.Builder
}

func newLobby(total int, isCrowded bool) *lobby {
	l := &lobby{open: map[string]net.Conn{}}
	hooks := Hooks{IsCrowded: func() bool { return isCrowded }, TurnedAway: func() { l.turnedAway++ }}
	l.note = EnforceWith(Limits{Total: total}, slog.New(slog.NewTextHandler(&l.log, nil)), hooks)
	return l
}

// connect opens a connection that goes through some states, and returns the name of the one that was closed for it.
func (l *lobby) connect(name string, states ...http.ConnState) (closed string) {
	l.open[name], _ = net.Pipe()
	for _, state := range append([]http.ConnState{http.StateNew}, states...) {
		l.note(l.open[name], state)
	}
	for name, conn := range l.open {
		if conn.SetDeadline(time.Time{}) != nil {
			closed += name
			delete(l.open, name)
		}
	}
	return closed
}

// expect makes some active connections, and compares the names of those that are closed for them.
func (l *lobby) expect(t *testing.T, closed ...string) {
	t.Helper()
	for i, want := range closed {
		if got := l.connect(fmt.Sprint("newcomer ", i+1), http.StateActive); got != want {
			t.Errorf("for newcomer %d, %q was closed, want %q", i+1, got, want)
		}
	}
}

func TestACrowdTakesNoPlaceThatIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLobby(4, true)
		l.connect("served long ago", http.StateActive, http.StateIdle)
		l.connect("waiting", http.StateActive)
		time.Sleep(inUseFor)
		l.connect("door", http.StateActive, http.StateIdle)
		l.connect("silent")

		l.expect(t, "served long ago", "silent", "newcomer 3")
		if l.turnedAway != 2 {
			t.Errorf("%d were counted", l.turnedAway)
		}
		if strings.Count(l.log.String(), "before their first request") != 1 {
			t.Errorf("the log does not say once that a newcomer was closed:\n%s", &l.log)
		}
	})
}

func TestSilentConnectionsGoBeforeThoseInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLobby(3, false)
		l.connect("buyer", http.StateActive, http.StateIdle)
		l.connect("stalled in its handshake", http.StateActive, http.StateNew)
		l.connect("silent")

		l.expect(t, "silent", "buyer", "stalled in its handshake")
		if l.turnedAway != 2 {
			t.Errorf("%d were counted", l.turnedAway)
		}
	})
}

func TestNewcomersDoNotPushEachOtherOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLobby(muteShare, false)
		for i := range muteShare - 1 {
			l.connect(fmt.Sprint("pooled ", i), http.StateActive, http.StateIdle)
		}
		l.connect("about to ask")
		l.expect(t, "pooled 0")
	})
}
