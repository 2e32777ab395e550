package handshakes

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// testTimeout is Config.Timeout, after which a slow client is disconnected.
	testTimeout = 100 * time.Millisecond
	// These say whether requests are piling up. If so, a turn is freed only after backlogPause (200 ms).
	withBacklog, withoutBacklog = true, false
	// failed replaces the waiting time of a client whose handshake has failed.
	failed = -1
)

// pipes is a listener without a network.
type pipes struct {
	net.Listener
	arriving chan net.Conn
}

func (p pipes) Close() error { close(p.arriving); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p.arriving; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// memoryPipe is a buffered pipe in memory. Unlike an OS pipe, it lets synctest advance its clock while a reader is
// blocked.
type memoryPipe struct {
	bytes  chan byte
	closed chan struct{}
	close  sync.Once
}

func init() {
	newPipe = func() (io.ReadCloser, io.WriteCloser, error) {
		p := &memoryPipe{bytes: make(chan byte, 64), closed: make(chan struct{})}
		return p, p, nil
	}
}

// Write takes one byte, which is all that the listener ever writes at once.
func (p *memoryPipe) Write(data []byte) (int, error) {
	p.bytes <- data[0]
	return 1, nil
}

func (p *memoryPipe) Read(data []byte) (count int, err error) {
	select {
	case data[0] = <-p.bytes:
	case <-p.closed:
		return 0, io.EOF
	}
	for count = 1; count < len(data) && len(p.bytes) > 0; count++ {
		data[count] = <-p.bytes
	}
	return count, nil
}

func (p *memoryPipe) Close() error {
	p.close.Do(func() { close(p.closed) })
	return nil
}

// testListener is a listener that computes two handshakes at a time. The permission to compute one is called a turn. The fields
// supply or count the callbacks of the same names in Config.
type testListener struct {
	pipes
	waiting          atomic.Int64
	noRoom           atomic.Int32
	isFull, isUrgent atomic.Bool
	noTurn, tooSlow  atomic.Int32
	state            atomic.Int32 // the last http.ConnState passed to Config.Note
}

func startListener(t *testing.T, isBacklogged bool) *testListener {
	return startListenerWithTimeout(t, isBacklogged, testTimeout)
}

func startListenerWithTimeout(t *testing.T, isBacklogged bool, timeout time.Duration) *testListener {
	public, key, _ := ed25519.GenerateKey(nil)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	if err != nil {
		t.Fatal(err)
	}

	l := &testListener{pipes: pipes{arriving: make(chan net.Conn)}}
	listener, err := Listen(l.pipes, Config{
		TLS:   &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}},
		Turns: 2, Patience: 900 * time.Millisecond, Waiting: &l.waiting, IsBacklogged: func() bool { return isBacklogged },
		IsFull: l.isFull.Load, NoRoom: func() { l.noRoom.Add(1) },
		UrgentWaiting: new(atomic.Int64), IsUrgent: func(net.Conn) bool { return l.isUrgent.Load() },
		Timeout: timeout, Note: func(_ net.Conn, state http.ConnState) { l.state.Store(int32(state)) },
		NoTurn: func() { l.noTurn.Add(1) }, TooSlow: func() { l.tooSlow.Add(1) }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for err := error(nil); err == nil; {
			_, err = listener.Accept()
		}
	}()
	return l
}

func (l *testListener) connect() net.Conn {
	near, far := net.Pipe()
	l.arriving <- far
	return near
}

// stalledClient is a client that stalls after its ClientHello.
type stalledClient struct{ net.Conn }

func (stalledClient) Read([]byte) (int, error) { return 0, net.ErrClosed }

func clientHandshake(conn net.Conn) error {
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake()
}

// measureWaits connects clients one after another, and returns how many milliseconds each had to wait.
func (l *testListener) measureWaits(clients int) []int64 {
	all, began := slices.Repeat([]int64{failed}, clients), time.Now()
	var clientsDone sync.WaitGroup
	defer clientsDone.Wait()
	for i := range all {
		clientsDone.Go(func() {
			if clientHandshake(l.connect()) == nil {
				all[i] = time.Since(began).Milliseconds()
			}
		})
		synctest.Wait()
	}
	return all
}

// The later clients wait in the queue for longer than the timeout for slow clients.
func TestArrivalsAreServedInTurnBehindRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withBacklog)
		got := l.measureWaits(11)
		synctest.Wait()
		// Two clients are served every 200 ms. The eleventh would have to wait for longer than the Patience of 900 ms.
		if want := []int64{0, 0, 200, 200, 400, 400, 600, 600, 800, 800, failed}; !slices.Equal(got, want) {
			t.Errorf("waited %v, want %v", got, want)
		}
		if l.noTurn.Load() != 1 || l.tooSlow.Load() != 0 {
			t.Errorf("%d had no turn, and %d were too slow", l.noTurn.Load(), l.tooSlow.Load())
		}
	})
}

// While its memory is full, a server with too many unfinished handshakes rejects new ones, unless they are urgent.
func TestFullServerKeepsItsQueueShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListenerWithTimeout(t, withoutBacklog, 2*stalledAfter) // stalled clients stay connected throughout
		expect := func(when string, want int64) {
			if got := l.measureWaits(1)[0]; got != want {
				t.Errorf("%s: waited %d, want %d", when, got, want)
			}
		}
		for range 2 * unfinishedPerTurn { // the limit for two turns
			_ = clientHandshake(stalledClient{l.connect()})
		}
		synctest.Wait()
		expect("with enough memory", 0)
		l.isFull.Store(true)
		expect("on a full server", failed)
		l.isUrgent.Store(true)
		expect("an urgent client", 0)
		l.isUrgent.Store(false)
		time.Sleep(stalledAfter - time.Nanosecond)
		expect("just before the stalled handshakes stop counting", failed)
		time.Sleep(2 * time.Nanosecond)
		expect("just after they have stopped counting", 0)
		if l.noRoom.Load() != 2 || l.tooSlow.Load() != 0 {
			t.Errorf("%d were rejected and %d timed out, want 2 and 0", l.noRoom.Load(), l.tooSlow.Load())
		}
	})
}

func TestUrgentArrivalsHaveTheirOwnQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withBacklog)
		for range 10 {
			_ = clientHandshake(stalledClient{l.connect()})
		}
		synctest.Wait()
		l.isUrgent.Store(true)
		// The urgent queue has two turns of its own, so only the third client waits for backlogPause.
		if got, want := l.measureWaits(3), []int64{0, 0, 200}; !slices.Equal(got, want) || l.waiting.Load() == 0 {
			t.Errorf("waited %v, want %v; %d others are still waiting", got, want, l.waiting.Load())
		}
	})
}

func TestSilentClientsHaveNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withoutBacklog)
		for range 10 {
			l.connect()
			_, _ = l.connect().Write([]byte{22, 3, 1, 1, 0, 1}) // the beginning of a ClientHello
		}
		if got := l.measureWaits(5); slices.Max(got) != 0 || slices.Min(got) != 0 {
			t.Errorf("waited %v", got)
		}

		time.Sleep(crowdFactor*testTimeout + time.Nanosecond)
		if l.tooSlow.Load() != 20 {
			t.Errorf("%d of 20 were closed", l.tooSlow.Load())
		}
	})
}

// A connection that is reported as active isn't evicted at the connection limit.
func TestOnlyWaitingClientsAreActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withBacklog)
		// The first two clients get the turns, and the third has to wait.
		for i, want := range []http.ConnState{http.StateNew, http.StateNew, http.StateActive} {
			_ = clientHandshake(stalledClient{l.connect()})
			synctest.Wait()
			if got := http.ConnState(l.state.Load()); got != want {
				t.Errorf("client %d is %v, want %v", i+1, got, want)
			}
		}
	})
}

// None of these clients reads the server's reply, and they must not delay any other client.
func TestStalledClientsCostNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withoutBacklog)
		for range 50 {
			_ = clientHandshake(stalledClient{l.connect()})
		}
		if got := l.measureWaits(5); slices.Min(got) != 0 || slices.Max(got) != 0 {
			t.Errorf("waited %v", got)
		}
	})
}

func TestFailedHandshakesReturnTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startListener(t, withoutBacklog)
		for range 5 {
			outdated := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS10}
			if tls.Client(l.connect(), outdated).Handshake() == nil {
				t.Fatal("TLS 1.0 is served")
			}
		}
		if got := l.measureWaits(5); slices.Min(got) != 0 || slices.Max(got) != 0 {
			t.Errorf("waited %v", got)
		}
	})
}

// healthCheck is a balancer's health check.
type healthCheck struct{ net.Conn }

func (healthCheck) IsCheck() bool { return true }

// A balancer whose checks waited behind a crowd would drop all servers.
func TestChecksOfBalancersDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := startListener(t, withBacklog), time.Now()
		for range 5 {
			_ = clientHandshake(stalledClient{l.connect()})
		}
		synctest.Wait()
		near, far := net.Pipe()
		l.arriving <- healthCheck{far}
		// Two of the five clients have had a turn, and three are still waiting.
		if err := clientHandshake(near); err != nil || time.Since(began) > 0 || l.waiting.Load() != 3 {
			t.Errorf("%v after %v, while %d wait", err, time.Since(began), l.waiting.Load())
		}
	})
}
