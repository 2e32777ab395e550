package handshakes

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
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

const testTimeout = 100 * time.Millisecond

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

// lab is a listener with two turns.
type lab struct {
	pipes
	turns           *Turns
	noTurn, tooSlow atomic.Int32
	state           atomic.Int32 // the last one that was noted
}

func startLab(t *testing.T, load Load, isBacklogged bool) *lab {
	public, key, _ := ed25519.GenerateKey(nil)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	if err != nil {
		t.Fatal(err)
	}

	l := &lab{pipes: pipes{arriving: make(chan net.Conn)}, turns: &Turns{
		Size: 2, Patience: 900 * time.Millisecond,
		Load: func() Load { return load }, IsBacklogged: func() bool { return isBacklogged },
	}}
	listener := Listen(l.pipes, Config{
		TLS:   &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}},
		Turns: l.turns, Timeout: testTimeout, Note: func(_ net.Conn, state http.ConnState) { l.state.Store(int32(state)) },
		NoTurn: func() { l.noTurn.Add(1) }, TooSlow: func() { l.tooSlow.Add(1) }, Logger: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for err := error(nil); err == nil; {
			_, err = listener.Accept()
		}
	}()
	return l
}

func (l *lab) connect() net.Conn {
	near, far := net.Pipe()
	l.arriving <- far
	return near
}

// deaf is a client that stalls after its ClientHello.
type deaf struct{ net.Conn }

func (deaf) Read([]byte) (int, error) { return 0, net.ErrClosed }

func shake(conn net.Conn) error {
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Handshake()
}

// waits lets clients arrive one after the other, and returns for how many milliseconds each waits; -1 if in vain.
func (l *lab) waits(clients int) []int64 {
	all, began := slices.Repeat([]int64{-1}, clients), time.Now()
	var shaking sync.WaitGroup
	defer shaking.Wait()
	for i := range all {
		shaking.Go(func() {
			if shake(l.connect()) == nil {
				all[i] = time.Since(began).Milliseconds()
			}
		})
		synctest.Wait()
	}
	return all
}

// The later ones wait for longer than any timeout of a slow client.
func TestArrivalsAreServedInTurnBehindRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLab(t, Idle, true)
		got := l.waits(11)
		synctest.Wait()
		if want := []int64{0, 0, 200, 200, 400, 400, 600, 600, 800, 800, -1}; !slices.Equal(got, want) {
			t.Errorf("waited %v, want %v", got, want)
		}
		if l.noTurn.Load() != 1 || l.tooSlow.Load() != 0 {
			t.Errorf("%d had no turn, and %d were too slow", l.noTurn.Load(), l.tooSlow.Load())
		}
	})
}

func TestSilentClientsHaveNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLab(t, Busy, false)
		for range 10 {
			l.connect()
			_, _ = l.connect().Write([]byte{22, 3, 1, 1, 0, 1}) // the beginning of a ClientHello
		}
		if got := l.waits(5); slices.Max(got) != 0 || slices.Min(got) != 0 {
			t.Errorf("waited %v", got)
		}

		time.Sleep(crowdFactor*testTimeout + 1)
		if l.tooSlow.Load() != 20 {
			t.Errorf("%d of 20 were closed", l.tooSlow.Load())
		}
	})
}

// An active connection keeps its place at the limit on connections.
func TestOnlyWaitingClientsAreActive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLab(t, Busy, false)
		for i, want := range []http.ConnState{http.StateNew, http.StateNew, http.StateActive} {
			_ = shake(deaf{l.connect()})
			synctest.Wait()
			if got := http.ConnState(l.state.Load()); got != want {
				t.Errorf("client %d is %v, want %v", i+1, got, want)
			}
		}
	})
}

func TestStalledClientsLoseTheirTurns(t *testing.T) {
	for load, want := range map[Load]time.Duration{Idle: lookInterval, Busy: busyTurn, Behind: crowdFactor * testTimeout} {
		synctest.Test(t, func(t *testing.T) {
			l := startLab(t, load, false)
			for range 3 { // a crowd, which has the longer timeout
				l.connect()
			}
			for range l.turns.Size {
				_ = shake(deaf{l.connect()})
			}
			synctest.Wait()
			if got := l.waits(3); slices.Min(got) != want.Milliseconds() || slices.Max(got) != want.Milliseconds() {
				t.Errorf("load %v: waited %v, want %v", load, got, want)
			}
		})
	}
}
