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
	hooks := Hooks{IsCrowded: func(bool) bool { return isCrowded }, TurnedAway: func() { l.turnedAway++ }}
	l.note = New(Limits{Total: total}, slog.New(slog.NewTextHandler(&l.log, nil)), hooks).Note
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

// remote is a connection from an address. Behind a balancer, it is a relayed one.
type remote struct {
	net.Conn
	from     net.Addr
	isClosed bool
}

func (r *remote) RemoteAddr() net.Addr { return r.from }
func (r *remote) Close() error         { r.isClosed = true; return nil }

type relayed struct {
	*remote
	tell func(net.Addr)
}

func (r *relayed) RemoteAddr() net.Addr          { panic("it would wait for the header") }
func (r *relayed) OnAddress(tell func(net.Addr)) { r.tell = tell }

func TestAnAddressMakesRoomAmongItsOwn(t *testing.T) {
	for _, isRelayed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			inARush := Hooks{IsCrowded: func(bool) bool { return true }, TurnedAway: func() {}}
			note := New(Limits{Total: 5, OfAddress: 3}, slog.New(slog.DiscardHandler), inARush).Note
			connect := func(host byte, states ...http.ConnState) *remote {
				r := &remote{from: &net.TCPAddr{IP: net.IPv4(192, 0, 2, host)}}
				var conn net.Conn = r
				if isRelayed {
					conn = &relayed{remote: r}
				}
				note(conn, http.StateNew)
				if isRelayed {
					conn.(*relayed).tell(r.from)
				}
				for _, state := range states {
					note(conn, state)
				}
				return r
			}

			other := connect(2, http.StateActive, http.StateIdle)
			busy, first := connect(1, http.StateActive), connect(1, http.StateActive, http.StateIdle)
			second := connect(1, http.StateActive, http.StateIdle)
			if newcomer := connect(1, http.StateActive); newcomer.isClosed || !first.isClosed || second.isClosed {
				t.Errorf("relayed %v: the longest idle one of the address has not given way", isRelayed)
			}
			connect(1, http.StateActive)
			if last := connect(1); !last.isClosed || !second.isClosed || busy.isClosed || other.isClosed {
				t.Errorf("relayed %v: without an idle one, another than the newcomer was closed", isRelayed)
			}
		})
	}
}
