package arrivals

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"dems/internal/network/delay"
)

// resends is how often Chromium sends a request again that the server has declared unprocessed.
const resends = 2

// keyMaker lets one visitor at a time make the keys for a handshake. Real visitors have their own processors. If thousands
// did it here together, responses would lie unread for seconds, and the pages would take that for a silent server.
var keyMaker = make(chan struct{}, 1)

// link is what a browser has to one address: a connection, which the next request replaces once it is closed. Its
// methods may be called concurrently.
type link struct {
	ctx       context.Context // closes all connections
	readers   *sync.WaitGroup
	dialer    net.Dialer
	address   string
	roundTrip time.Duration
	config    *tls.Config

	mu      sync.Mutex
	current *conn
	opened  int // connections so far
}

func newLink(ctx context.Context, readers *sync.WaitGroup, address string, roundTrip time.Duration) *link {
	config := browserTLS.Clone()
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	return &link{ctx: ctx, readers: readers, address: address, roundTrip: roundTrip, config: config}
}

// inCrowd makes l connect from an address of the crowd, and returns l.
func (l *link) inCrowd() *link {
	l.dialer = crowdDialer()
	return l
}

// connect returns a connection that takes requests. A new one calls await, unless that is nil, before its first bytes.
func (l *link) connect(await func()) *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current != nil && l.current.takesRequests() {
		return l.current
	}

	ctx, hangUp := context.WithCancel(l.ctx)
	takesTurn := l.dialer.LocalAddr != nil // the shop and the door don't wait for the crowd's keys
	var c *conn
	c = newConn(tls.Client(&lateConn{dial: func() (net.Conn, error) {
		if takesTurn {
			<-keyMaker
		}
		if await != nil {
			await()
		}
		c.noteDialled()
		return l.dial(ctx)
	}}, l.config), hangUp)
	l.current = c
	l.opened++
	l.readers.Go(func() {
		if takesTurn {
			keyMaker <- struct{}{}
		}
		c.run()
	})
	return l.current
}

// dial returns a connection with a deadline for its handshake.
func (l *link) dial(ctx context.Context) (net.Conn, error) {
	time.Sleep(l.roundTrip) // for the handshake of TCP
	plain, err := dial(ctx, l.dialer, l.address)
	if err != nil {
		return nil, err
	}
	if l.roundTrip > 0 {
		plain = &farConn{plain, l.roundTrip, delay.NewLine(0)}
	}
	return plain, plain.SetDeadline(time.Now().Add(connectTimeout))
}

// fetch sends requests together, and returns a response for each. It gives up on those that take longer than timeout.
// Whenever the connection has been silent for probeAfter, it calls silent, unless that is nil.
func (l *link) fetch(timeout time.Duration, silent func(*conn), requests ...request) []response {
	giveUpAt := time.Now().Add(timeout)
	responses := l.connect(nil).roundTrip(giveUpAt, silent, requests...)
	for i := range responses {
		for n := 0; n < resends && errors.Is(responses[i].err, errUnprocessed); n++ {
			responses[i] = l.connect(nil).roundTrip(giveUpAt, silent, requests[i])[0]
		}
	}
	return responses
}

// connections returns how many the link has tried to open.
func (l *link) connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opened
}

// disconnect makes the next request open a new connection.
func (l *link) disconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current != nil {
		l.current.hangUp()
		l.current = nil
	}
}
