package transport

import (
	"context"
	"errors"
	"net"

	"dems/internal/wait"

	"github.com/quic-go/quic-go"
)

// A host that publishes a container's port, like any NAT, remembers where it sends the datagrams of each source port.
// When the container is made again, that translation leads nowhere, or to another container. It would expire in
// silence, but every redial keeps it alive. A detour is a connection from a fresh port, which gets a new translation.

// detourDelay is how long a detour waits before it is used. The endpoint's own port is dialled from again meanwhile,
// so a node that merely comes back is reached from there.
const detourDelay = 2 * dialAgain

// portOpener is implemented by sockets that are not UDP sockets, and can open another one on their host.
type portOpener interface {
	OpenPort() (net.PacketConn, error)
}

// openPort opens a socket with the IP address of another one, and a free port.
func openPort(beside net.PacketConn) (net.PacketConn, error) {
	if opener, ok := beside.(portOpener); ok {
		return opener.OpenPort()
	}
	if local, ok := beside.LocalAddr().(*net.UDPAddr); ok {
		return net.ListenUDP("udp", &net.UDPAddr{IP: local.IP, Zone: local.Zone})
	}
	return nil, errors.ErrUnsupported
}

// connectOrDetour is connect, with a detour beside it. Its error is that of connect.
func (c *connector) connectOrDetour() (*quic.Conn, error) {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()

	var detour *quic.Conn // nil: it has failed
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if detour, _ = c.detour(ctx); detour != nil {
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

// detour returns a connection from a fresh port that has lasted for detourDelay. The port is closed with it.
func (c *connector) detour(ctx context.Context) (*quic.Conn, error) {
	e := c.endpoint
	socket, err := openPort(e.config.PacketConn)
	if err != nil {
		return nil, err
	}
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

	isHeld := e.start(func() {
		<-dialled.Context().Done()
		release()
	})
	if !isHeld {
		release()
		return nil, errClosed
	}

	if !wait.For(ctx, detourDelay) || dialled.Context().Err() != nil {
		closeConnection(dialled)
		return nil, errClosed
	}
	return dialled, nil
}
