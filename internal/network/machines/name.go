// Package machines lets an HTTP client use a name that has an address for each of several front ends.
// It also finds the proxy that a request goes through, so that an error can name it.
//
// A slow answer is no reason to leave a machine, because the request may just be large. So a request that waits or fails
// causes a check: the client leaves a machine that is silent or not ready, but only for one that does better. The package
// never repeats a request. A check runs in a goroutine of its own, and ends within seconds.
package machines

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Name is the machines behind one URL. It is safe for concurrent use. A nil Name watches nothing.
type Name struct {
	endpoint string
	roots    *x509.CertPool
	network  network
	moves    atomic.Uint64 // how often a machine was left

	mu        sync.Mutex
	address   string // HOST:PORT, as the transport dials it
	preferred string // IP:PORT that the next connection tries first
	open      map[*conn]struct{}
	checking  chan struct{} // closed when the latest check ends
	pauseEnds time.Time     // no check begins before then; zero while one runs
}

type nameKey struct{}

// NewName returns the Name of a front end's URL, or nil if that can only be one machine.
func NewName(endpoint string, roots *x509.CertPool) *Name {
	parsed, err := url.Parse(endpoint)
	if err != nil || parsed.Hostname() == "localhost" || net.ParseIP(parsed.Hostname()) != nil {
		return nil
	}
	return &Name{endpoint: endpoint, roots: roots, network: system, open: map[*conn]struct{}{}, pauseEnds: time.Now()}
}

// Outcome is how a request has ended.
type Outcome uint8

// The outcomes.
const (
	Answered    Outcome = iota // no other machine would do better
	Failed                     // the machine has given no answer, or could not serve
	Unconnected                // nothing was sent, as after a handshake that has failed
)

// Watch looks after one request, which has to use the returned context and a transport with Dial. Each time that
// patience passes, the machines are checked. End reports whether a machine was left since the request began. It may be
// called again.
func (n *Name) Watch(ctx context.Context, patience time.Duration) (_ context.Context, end func(Outcome) bool) {
	if n == nil {
		return ctx, func(Outcome) bool { return false }
	}

	moves := n.moves.Load()
	watching, stop := context.WithCancel(context.Background())
	alarm := time.AfterFunc(patience, func() {
		for {
			n.startCheck()
			select {
			case <-watching.Done():
				return
			case <-time.After(patience):
			}
		}
	})

	return context.WithValue(ctx, nameKey{}, n), func(outcome Outcome) bool {
		alarm.Stop()
		stop()
		if outcome != Answered && n.moves.Load() == moves {
			checked := n.startCheck()
			if outcome == Unconnected { // the caller may give up unless there is another machine
				select {
				case <-checked:
				case <-ctx.Done():
				}
			}
		}
		return n.moves.Load() != moves
	}
}

func (n *Name) dial(ctx context.Context, address string) (net.Conn, error) {
	addresses, err := n.network.resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	preferred := n.preferred
	n.mu.Unlock()
	first := max(slices.Index(addresses, preferred), 0)

	plain, machine, err := n.network.connectAny(ctx, slices.Concat(addresses[first:], addresses[:first]))
	if err != nil {
		return nil, err
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if n.preferred == preferred { // or else a check knows better
		n.address, n.preferred = address, machine
	}
	c := &conn{Conn: plain, name: n, machine: machine}
	n.open[c] = struct{}{}
	return c, nil
}

// conn is a connection that its Name can end.
type conn struct {
	net.Conn
	name    *Name
	machine string      // IP:PORT
	isHeard atomic.Bool // something has arrived since the latest check began
	isLeft  atomic.Bool
}

func (c *conn) Read(data []byte) (int, error) {
	count, err := c.Conn.Read(data)
	if count > 0 {
		c.isHeard.Store(true)
	}
	if err != nil && c.isLeft.Load() {
		err = fmt.Errorf("%s is not responding or not ready: %w", c.machine, os.ErrDeadlineExceeded)
	}
	return count, err
}

func (c *conn) Close() error {
	c.name.mu.Lock()
	delete(c.name.open, c)
	c.name.mu.Unlock()
	return c.Conn.Close()
}
