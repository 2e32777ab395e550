//go:build linux

package faults

import (
	"net"
	"net/netip"
	"testing"

	"dems/test/faultnet"
	"dems/test/internal/harness"
	"dems/test/testport"
)

// TestContainerIsMadeAgain has n3 behind a published port. It comes back at another inner address, while the host
// still sends the ports of the other nodes and of the front end to the old one.
func TestContainerIsMadeAgain(t *testing.T) {
	t.Parallel()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3)}
	c.Prepare()
	inner := func() net.Addr { return net.UDPAddrFromAddrPort(netip.MustParseAddrPort(testport.Address(t))) }
	startAt := func(address net.Addr) { c.Start("n3", "--listen", address.String()) }

	socket, err := net.ListenPacket("udp", c.Addresses["n3"])
	harness.MustSucceed(t, err)
	first, second := inner(), inner()
	published := faultnet.Publish(socket, func() (net.PacketConn, error) { return net.ListenPacket("udp", "127.0.0.1:0") }, first)
	defer published.Close()

	startAt(first)
	for _, name := range []string{"n1", "n2", "fe1"} {
		c.Start(name)
	}
	c.WaitHealthy(harness.ReadyDeadline)

	c.Kill("n3")
	c.AddEvents(3)
	published.Move(second)
	startAt(second)
	c.WaitEqual(harness.ReadyDeadline)
	c.ExpectNoAccusations()
}
