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

// TestContainerIsMadeAgain simulates recreating the container of n3, whose UDP port Docker publishes on the host. The
// new container has another internal address, but the host keeps forwarding packets from known source ports to the old
// one. The other servers must reach n3 again anyway.
func TestContainerIsMadeAgain(t *testing.T) {
	t.Parallel()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3)}
	c.Prepare()
	newInternalAddress := func() net.Addr { return net.UDPAddrFromAddrPort(netip.MustParseAddrPort(testport.Address(t))) }
	startAt := func(address net.Addr) { c.Start("n3", "--listen", address.String()) }

	socket, err := net.ListenPacket("udp", c.Addresses["n3"])
	harness.MustSucceed(t, err)
	first, second := newInternalAddress(), newInternalAddress()
	published := faultnet.Publish(socket, func() (net.PacketConn, error) { return net.ListenPacket("udp", "127.0.0.1:0") }, first)
	defer published.Close()

	startAt(first)
	for _, name := range []string{"n1", "n2", "fe1"} {
		c.Start(name)
	}
	c.WaitHealthy(harness.ReadyDeadline)

	c.Kill("n3")
	c.AddEvents(3) // entries that n3 has to catch up on
	published.Move(second)
	startAt(second)
	c.WaitEqual(harness.ReadyDeadline)
	c.ExpectNoAccusations()
}
