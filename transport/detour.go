package transport

import (
	"context"
	"errors"
	"net"

	"dems/internal/wait"

	"github.com/quic-go/quic-go"
)

// A detour is a connection that is dialled from a new local port instead of the endpoint's socket. It gets around a
// stale NAT mapping:
//
//  1. A node runs in a container, whose UDP port its host publishes. Like any NAT, the host remembers for each
//     source address and port where it has forwarded the datagrams.
//  2. The container is recreated. The existing mappings now lead nowhere, or to another container.
//  3. An unused mapping would expire. But the peers keep dialling from the same port, which keeps it alive.
//
// Datagrams from a new source port get a new mapping, which leads to the new container. Ordinary connections don't use
// a new port, because a firewall may allow only the nodes' own ports.

// detourDelay is how long a detour is left unused after it has connected. In that time, connect makes more attempts
// from the endpoint's socket. If the node was merely down and has come back, one of those succeeds, and the detour is
// discarded.
const detourDelay = 2 * dialInterval

// portOpener is implemented by non-UDP sockets, such as those of a simulated network, that can open another socket on
// the same host.
type portOpener interface {
	OpenPort() (net.PacketConn, error)
}

// openPort opens a socket on a free port, with the same IP address as beside.
func openPort(beside net.PacketConn) (net.PacketConn, error) {
	if opener, ok := beside.(portOpener); ok {
		return opener.OpenPort()
	}
	if local, ok := beside.LocalAddr().(*net.UDPAddr); ok {
		return net.ListenUDP("udp", &net.UDPAddr{IP: local.IP, Zone: local.Zone})
	}
	return nil, errors.ErrUnsupported
}

// connectOrDetour runs connect and detour in parallel, and prefers the connection from connect. If both fail, it
// returns the error of connect.
func (c *connector) connectOrDetour() (*quic.Conn, error) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()

	var detour *quic.Conn // stays nil if the detour fails
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		detour, _ = c.detour(ctx)
		if detour != nil {
			cancel()
		}
	}()

	dialled, err := c.connect(ctx)
	if err == nil {
		cancel()
	}
	<-ended

	switch {
	case detour == nil:
	case err != nil:
		return detour, nil
	default:
		closeConnection(detour)
	}
	return dialled, err
}

// detour dials the node from a new port, waits for detourDelay, and returns the connection if it is still open.
func (c *connector) detour(ctx context.Context) (*quic.Conn, error) {
	dialled, err := c.dialFromNewPort(ctx)
	if err != nil {
		return nil, err
	}
	if !wait.For(ctx, detourDelay) || dialled.Context().Err() != nil {
		closeConnection(dialled)
		return nil, errClosed
	}
	return dialled, nil
}

// dialFromNewPort dials the node from a new port, which is closed when the connection ends.
func (c *connector) dialFromNewPort(ctx context.Context) (*quic.Conn, error) {
	e := c.endpoint
	socket, err := openPort(e.config.PacketConn)
	if err != nil {
		return nil, err
	}
	// Wrap the socket like the endpoint's own, so that the network faults of a drill apply to it too.
	via := &quic.Transport{Conn: e.network.Wrap(direct(socket))}
	release := func() {
		via.Close()
		socket.Close()
	}

	dialling, cancel := context.WithTimeout(ctx, e.config.DialTimeout)
	defer cancel()
	dialled, err := c.attempt(dialling, via)
	if err != nil {
		release()
		return nil, err
	}

	// Close the port when the connection ends. start fails if the endpoint is already closed.
	isHeld := e.start(func() {
		<-dialled.Context().Done()
		release()
	})
	if !isHeld {
		release()
		return nil, errClosed
	}
	return dialled, nil
}
