package machines

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The conditions of a machine.
const (
	well    = "well"
	silent  = "silent"  // has lost its network
	frozen  = "frozen"  // only its kernel works
	stopped = "stopped" // refuses connections, and finishes its requests
	cutOff  = "cut off" // reaches no node
	slow    = "slow"
)

// machine is a front end behind pipes. It is its own listener.
type machine struct {
	net.Listener
	condition atomic.Value
	arriving  chan net.Conn
	ended     <-chan struct{}
}

func (m *machine) Close() error { return nil }

func (m *machine) Accept() (net.Conn, error) {
	select {
	case conn := <-m.arriving:
		return conn, nil
	case <-m.ended:
		return nil, net.ErrClosed
	}
}

func (m *machine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch condition, isOrder := m.condition.Load(), r.URL.Path == "/order"; {
	case condition == silent, condition == frozen:
		<-r.Context().Done()
	case condition != well && isOrder:
		time.Sleep(8 * time.Second)
	case condition == cutOff && r.URL.Path == "/readyz":
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (m *machine) connect(ctx context.Context) (net.Conn, error) {
	switch m.condition.Load() {
	case stopped:
		return nil, syscall.ECONNREFUSED
	case silent:
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	m.arriving <- far
	return near, nil
}

// order sends a request until it is answered, and returns how long that took.
func order(t *testing.T, name *Name, transport *http.Transport) time.Duration {
	began := time.Now()
	limited, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for limited.Err() == nil {
		ctx, end := name.Watch(limited, time.Second)
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, name.endpoint+"/order", nil)
		if response, err := transport.RoundTrip(request); err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			end(Answered)
			break
		}
		end(Failed)
	}
	return time.Since(began)
}

func TestMachinesAreLeftOnlyForBetterOnes(t *testing.T) {
	for _, test := range []struct {
		conditions      [3]string
		fresh, existing time.Duration // the wait with a new connection, and with one to the first machine
	}{
		{[3]string{well, silent, silent}, 0, 0},
		{[3]string{silent, well, well}, headStart, 3 * time.Second},
		{[3]string{silent, silent, well}, 2 * headStart, 3*time.Second + headStart},
		{[3]string{frozen, well, well}, 3 * time.Second, 3 * time.Second},
		{[3]string{stopped, well, well}, 0, 8 * time.Second},
		{[3]string{cutOff, cutOff, well}, time.Second, time.Second},
		{[3]string{cutOff, cutOff, cutOff}, 8 * time.Second, 8 * time.Second},
		{[3]string{slow, well, well}, 8 * time.Second, 8 * time.Second},
	} {
		for isConnected, want := range map[bool]time.Duration{false: test.fresh, true: test.existing} {
			synctest.Test(t, func(t *testing.T) {
				if got := waitWith(t, test.conditions, isConnected); got != want {
					t.Errorf("%q, connected %v: waited %v, want %v", test.conditions, isConnected, got, want)
				}
			})
		}
	}
}

func waitWith(t *testing.T, conditions [3]string, isConnected bool) time.Duration {
	hosts, all := []string{"a", "b", "c"}, map[string]*machine{}
	for _, host := range hosts {
		m := &machine{arriving: make(chan net.Conn), ended: t.Context().Done()}
		m.condition.Store(well)
		go func() { _ = http.Serve(m, m) }() // ends with the test
		all[host+":80"] = m
	}

	inDNS := hosts[:1] // the others join later
	name, transport := NewName("http://tickets.example.test", nil), &http.Transport{DialContext: Dial}
	name.network = network{
		lookup:  func(context.Context, string) ([]string, error) { return inDNS, nil },
		connect: func(ctx context.Context, _, address string) (net.Conn, error) { return all[address].connect(ctx) },
	}
	defer time.Sleep(time.Minute) // until checks and handlers have ended
	defer transport.CloseIdleConnections()
	if isConnected {
		order(t, name, transport)
	}

	inDNS = hosts
	for i, host := range hosts {
		all[host+":80"].condition.Store(conditions[i])
	}
	return order(t, name, transport)
}
