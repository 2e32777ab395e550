package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"dems/cluster"
)

// The errors of Probe that say who is at the address.
var (
	ErrItself = errors.New("the request reached the same process that sent it")
	ErrAbsent = errors.New("no server with the node's certificate is there")
)

// Probe asks a node at one address for its status, on a connection of its own. The error is ErrItself
// if the address leads to this endpoint, by whatever name or translation, and ErrAbsent if nobody there
// proves to be the node. Any other error comes from another process that has the node's certificate.
func (e *Endpoint) Probe(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error) {
	isOwn := string(id) == e.config.Credentials.name
	if isOwn && address == e.Addr().String() {
		return cluster.NodeStatus{}, ErrItself
	}
	if e.isClosedLoopbackPort(ctx, address) {
		return cluster.NodeStatus{}, ErrAbsent
	}

	replica := newReplica(e, id, func() ([]string, error) { return []string{address}, nil })
	defer replica.Close()
	replica.mark = e.mark
	if _, err := replica.connector.get(ctx); err != nil {
		return cluster.NodeStatus{}, fmt.Errorf("%w: %w", ErrAbsent, err)
	}

	status, err := replica.Status(ctx)
	failure, hasFailed := errors.AsType[*cluster.ReplicaError](err)
	if isOwn && hasFailed && failure.Err != nil && failure.Err.Error() == ErrItself.Error() {
		return cluster.NodeStatus{}, ErrItself
	}
	return status, err
}

// isClosedLoopbackPort reports whether the kernel says that nobody listens at an address of this
// machine. QUIC would wait until its timeout.
func (e *Endpoint) isClosedLoopbackPort(ctx context.Context, address string) bool {
	remotes, err := resolveAll(ctx, e.config.PacketConn, address)
	if err != nil {
		return false
	}

	for _, remote := range remotes {
		udp, isUDP := remote.(*net.UDPAddr)
		if !isUDP || !udp.IP.IsLoopback() || !isRefused(udp) {
			return false
		}
	}
	return true
}

// isRefused sends two datagrams. On the loopback, the second one fails with the refusal of the first.
func isRefused(address *net.UDPAddr) bool {
	socket, err := net.DialUDP("udp", nil, address)
	if err != nil {
		return false
	}
	defer socket.Close()

	_, first := socket.Write([]byte{0})
	_, second := socket.Write([]byte{0})
	return errors.Is(errors.Join(first, second), syscall.ECONNREFUSED)
}
