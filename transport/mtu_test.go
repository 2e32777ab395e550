package transport

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// echoLargeEntries sends entries of many packets to a node that sends them back.
func echoLargeEntries(t *testing.T, replica *Replica, count int) {
	t.Helper()
	entry := bytes.Repeat([]byte("seat"), 16<<10)
	for range count {
		reply, err := replica.Propose(t.Context(), entry)
		if err != nil || !bytes.Equal(reply.Results, entry) {
			t.Fatalf("%d of %d bytes came back: %v", len(reply.Results), len(entry), err)
		}
	}
}

func TestSmallestMTUOfIPv6(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.network.SetMTU(1280)
		lab.start("n1", Config{}).Serve(&stub{propose: echo})
		echoLargeEntries(t, lab.start("fe1", Config{}).Replica("n1"), 1)
	})
}

// startHop relays datagrams between one client and a node, and silently drops those that exceed the
// MTU. It returns the address for the client.
func startHop(t *testing.T, node net.Addr, mtu *atomic.Int64) string {
	const headerBytes = 20 + 8 // IPv4 and UDP
	socket := udp(t, "")

	var running sync.WaitGroup
	running.Go(func() {
		var client net.Addr
		datagram := make([]byte, 2048)
		for {
			size, from, err := socket.ReadFrom(datagram)
			if err != nil {
				return
			}

			to := client
			if from.String() != node.String() {
				client, to = from, node
			}
			if int64(headerBytes+size) <= mtu.Load() {
				_, _ = socket.WriteTo(datagram[:size], to) // QUIC retransmits lost packets
			}
		}
	})
	t.Cleanup(func() {
		socket.Close()
		running.Wait()
	})
	return socket.LocalAddr().String()
}

// TestFallingMTU uses real sockets, because quic-go does path MTU discovery only on those.
func TestFallingMTU(t *testing.T) {
	node := start(t, "n1", Config{})
	node.Serve(&stub{propose: echo})

	var mtu atomic.Int64
	replica := start(t, "fe1", Config{}).Replica(startHop(t, node.Addr(), &mtu))
	for _, size := range []int64{1500, 1400, 1280} {
		t.Logf("MTU %d", size)
		mtu.Store(size)
		echoLargeEntries(t, replica, 50)
	}
}
