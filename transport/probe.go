package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"dems/cluster"
)

// Errors that Probe returns.
var (
	ErrItself = errors.New("the request reached the same process that sent it")
	ErrAbsent = errors.New("no server with the node's certificate is there")
)

// Probe requests the status of the node id at address, on a new connection. A node probes its own addresses and its
// peers to find out whether a copy of itself is running.
//
// The error is ErrItself if address leads back to this endpoint, even through an alias or NAT. It is ErrAbsent if no
// server there presents the certificate of id. Any other result, including any other error, means that another process
// with that certificate is running there.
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
	replica.mark = e.mark // this endpoint's random value, by which it would recognise the request as its own
	if _, err := replica.connector.get(ctx); err != nil {
		return cluster.NodeStatus{}, fmt.Errorf("%w: %w", ErrAbsent, err)
	}

	status, err := replica.Status(ctx)
	failure, hasFailed := errors.AsType[*cluster.ReplicaError](err)
	// An error that has crossed the network keeps only its text, so errors.Is would not match.
	if isOwn && hasFailed && failure.Err != nil && failure.Err.Error() == ErrItself.Error() {
		return cluster.NodeStatus{}, ErrItself
	}
	return status, err
}

// isClosedLoopbackPort reports whether address resolves only to loopback addresses at which nothing is listening. The
// kernel reveals that immediately, whereas a QUIC dial would fail only after its timeout.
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

// isRefused reports whether the UDP port at the loopback address is closed. It sends two datagrams, because the kernel
// reports the rejection of the first one as an error of the next write.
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
