package machines

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// probeTimeout is how long a machine may take to say how it is. While a node is silent, /readyz takes up to 1.5 s.
	probeTimeout = 2 * time.Second
	// checkPause is the least time between two checks, however many requests wait.
	checkPause = 500 * time.Millisecond
)

var errNotReady = errors.New("the front end is not ready")

// startCheck checks the machines in use, unless that is being done or has just been. The result is closed at its end.
func (n *Name) startCheck() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pauseEnds.IsZero() || time.Now().Before(n.pauseEnds) {
		return n.checking
	}

	inUse := map[string]bool{}
	if n.preferred != "" {
		inUse[n.preferred] = true
	}
	for c := range n.open {
		inUse[c.machine] = true
		c.isHeard.Store(false)
	}

	n.checking, n.pauseEnds = make(chan struct{}), time.Time{}
	address := n.address
	go n.checkAll(address, inUse)
	return n.checking
}

func (n *Name) checkAll(address string, inUse map[string]bool) {
	var checks sync.WaitGroup
	for machine := range inUse {
		checks.Go(func() { n.check(context.Background(), address, machine) }) // each step has a timeout
	}
	checks.Wait()

	n.mu.Lock()
	defer n.mu.Unlock()
	n.pauseEnds = time.Now().Add(checkPause)
	close(n.checking)
}

// check leaves machine if another one of address does better.
func (n *Name) check(ctx context.Context, address, machine string) {
	better := "/readyz"
	switch err := n.probe(ctx, machine, "/readyz"); {
	case err == nil:
		return
	case errors.Is(err, syscall.ECONNREFUSED): // it finishes its requests, and new connections pass it by
		return
	case errors.Is(err, errNotReady):
	case errors.Is(err, context.DeadlineExceeded) && n.hears(machine): // it is busy, or the line is
		return
	default:
		better = "/livez" // the others may be electing a leader just now
	}

	others, _ := n.network.resolve(ctx, address) // none after an error; the name may have got more since the last time
	others = slices.DeleteFunc(others, func(other string) bool { return other == machine })
	if len(others) == 0 {
		return
	}
	winner, err := race(ctx, len(others), func(ctx context.Context, i int) error { return n.probe(ctx, others[i], better) })
	if err == nil {
		n.leave(machine, others[winner])
	}
}

// probe asks one machine for path, over a connection of its own. A proxy that hides the path passes.
func (n *Name) probe(ctx context.Context, machine, path string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.endpoint+path, nil)
	if err != nil {
		return err
	}

	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: n.roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return n.network.connect(ctx, network, machine)
		},
	}
	defer transport.CloseIdleConnections() // also ends a handshake
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusInternalServerError {
		return errNotReady
	}
	return nil
}

// hears reports whether machine has sent anything during this check.
func (n *Name) hears(machine string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.open {
		if c.machine == machine && c.isHeard.Load() {
			return true
		}
	}
	return false
}

// leave ends the connections to machine, and with them their requests.
func (n *Name) leave(machine, next string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.preferred = next
	n.moves.Add(1)
	for c := range n.open {
		if c.machine == machine {
			c.isLeft.Store(true)
			_ = c.Conn.Close() // the transport notices, and closes c
		}
	}
}
