package transport

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"

	"dems/internal/wait"

	"github.com/quic-go/quic-go"
)

// redialPause is the least time between two searches for another server in place of a doubted one. It
// is also how long the calls on a replaced connection have to end.
const redialPause = 500 * time.Millisecond

// Redial says that the wrong server answers. The client resolves its address again and, if that leads
// elsewhere now, connects there. Redial does not wait.
func (r *Replica) Redial() {
	c := r.connector
	c.mu.Lock()
	current := c.current
	c.mu.Unlock()

	if current != nil && current.isMade() {
		c.doubt(current)
	}
}

// doubt has a connection replaced whose other end may be the wrong server. Keep-alives would hold it
// open for ever, although an address can change hands before its name follows.
//
// The connection stays until another server answers, so a doubt about the right one costs nothing.
func (c *connector) doubt(doubted *connection) {
	if !doubted.isDoubted.CompareAndSwap(false, true) {
		return
	}

	c.endpoint.start(func() {
		isReplaced := c.replace(doubted)
		wait.For(c.ctx, redialPause)
		if isReplaced {
			closeConnection(doubted.quic)
		} else {
			doubted.isDoubted.Store(false)
		}
	})
}

// findOther connects to any other server that the node's addresses stand for. If they stand for no other, a detour
// shows whether the address has a new translation.
func (c *connector) findOther(doubted *connection) (*quic.Conn, error) {
	ctx, cancel := context.WithTimeout(c.ctx, c.endpoint.config.DialTimeout)
	defer cancel()

	addresses, err := c.address()
	if err != nil {
		return nil, err
	}
	remotes, err := resolveAny(ctx, c.endpoint.config.PacketConn, addresses)
	if err != nil {
		return nil, err
	}
	remotes = slices.DeleteFunc(remotes, func(remote net.Addr) bool {
		return remote.String() == doubted.quic.RemoteAddr().String()
	})
	if len(remotes) > 0 {
		return c.open(ctx, c.endpoint.transport, remotes)
	}

	dialled, err := c.detour(c.ctx)
	if err != nil {
		return nil, err
	}
	if certificateOf(dialled).Equal(certificateOf(doubted.quic)) {
		closeConnection(dialled)
		return nil, errors.New("the same server answers")
	}
	return dialled, nil
}

func certificateOf(connection *quic.Conn) *x509.Certificate {
	return connection.ConnectionState().TLS.PeerCertificates[0]
}

// replace connects to another server, and reports whether later calls go there.
func (c *connector) replace(doubted *connection) bool {
	next := c.newConnection()
	next.finish(c.findOther(doubted))
	if !c.endpoint.start(func() { c.hold(next) }) || next.err != nil {
		return false
	}

	c.mu.Lock()
	isCurrent := c.current == doubted
	if isCurrent {
		c.current = next
	}
	c.mu.Unlock()

	if !isCurrent {
		closeConnection(next.quic)
	}
	return isCurrent
}
