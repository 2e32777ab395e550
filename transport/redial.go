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

// redialPause is the minimum time between two attempts to replace the same connection (see doubt). It is also the time
// that calls on a replaced connection get to finish before it is closed.
const redialPause = 500 * time.Millisecond

// Redial tells the client that it may be connected to the wrong server. In the background, the client resolves its
// address again, and switches to a new connection if that leads to a different server. Redial does not block.
func (r *Replica) Redial() {
	c := r.connector
	c.mu.Lock()
	current := c.current
	c.mu.Unlock()

	if current != nil && current.isConnected() {
		c.doubt(current)
	}
}

// doubt tries in the background to replace doubted, a connection that may lead to the wrong server. That happens if a
// node's IP address is reassigned to another server before DNS is updated. Keep-alives would then hold the connection
// open forever, so the name would never be resolved again.
//
// doubted stays in use until a different server has responded, so a false suspicion does no harm.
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

// findOther resolves the node's addresses again, and connects to any result other than the remote address of doubted.
// If there is no other, a stale NAT mapping may be the cause, so it dials the same address from a new port (see
// detour.go). It then fails if the server there has the same certificate as before.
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

// replace connects to a different server than doubted, and reports whether the new connection has become the current
// one.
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
