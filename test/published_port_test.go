//go:build linux

package test

import (
	"net"
	"net/netip"
	"path/filepath"
	"testing"

	"dems/test/faultnet"
)

// TestContainerIsMadeAgain has n3 behind a published port. It comes back at another inner address, while the host
// still sends the ports of the other nodes and of the front end to the old one.
func TestContainerIsMadeAgain(t *testing.T) {
	c := &processCluster{members: newCluster(t, t.TempDir(), 3)}
	c.prepare()
	inner := func() net.Addr { return net.UDPAddrFromAddrPort(netip.MustParseAddrPort(freeAddress(t))) }
	startAt := func(address net.Addr) {
		command := append(c.commandOf("n3"), "--listen", address.String())
		started := startChild(t, filepath.Join(c.dataDir, "n3"), nil, command...)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.children["n3"] = started
	}

	socket, err := net.ListenPacket("udp", c.addresses["n3"])
	mustSucceed(t, err)
	first, second := inner(), inner()
	published := faultnet.Publish(socket, func() (net.PacketConn, error) { return net.ListenPacket("udp", "127.0.0.1:0") }, first)
	defer published.Close()

	startAt(first)
	for _, name := range []string{"n1", "n2", "fe1"} {
		c.start(name)
	}
	c.waitHealthy(readyDeadline)

	c.kill("n3")
	c.addEvents(3)
	published.Move(second)
	startAt(second)
	c.waitEqual(readyDeadline)
	c.expectNoAccusations()
}
