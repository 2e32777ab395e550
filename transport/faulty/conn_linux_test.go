package faulty

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"dems/cluster"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"
	"golang.org/x/net/ipv4"
)

// quic-go needs these methods of a socket to read and send many datagrams at once.
var (
	_ quic.OOBCapablePacketConn = udpConn{}
	_ interface {
		ReadBatch([]ipv4.Message, int) (int, error)
	} = udpConn{}
	_ interface{ SetWriteBuffer(int) error } = udpConn{}
)

func udp(t *testing.T) *net.UDPConn {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	return socket
}

func addressOf(socket net.PacketConn) *net.UDPAddr { return socket.LocalAddr().(*net.UDPAddr) }

// onUDP returns the socket of n1 with a network that can be faulty, and the plain ones of n2 and a
// front end.
func onUDP(t *testing.T) (n1 udpConn, n2, frontEnd *net.UDPConn) {
	t.Helper()
	socket := udp(t)
	n2, frontEnd = udp(t), udp(t)
	network := New(socket)
	t.Cleanup(network.Close)
	n1, ok := network.Conn().(udpConn)
	if !ok {
		t.Fatal("the socket has lost its methods for batches")
	}
	return n1, n2, frontEnd
}

// begin injects a fault into n1.
func begin(n1 udpConn, n2 net.PacketConn, fault cluster.Fault) {
	n1.faulty.network.InjectNow(fault, map[cluster.NodeID][]net.Addr{"n2": {addressOf(n2)}}, nil)
}

// write sends a text as quic-go does.
func write(t *testing.T, from interface {
	WriteMsgUDP(data, control []byte, to *net.UDPAddr) (int, int, error)
}, to net.PacketConn, text string, control ...byte) {
	t.Helper()
	size, controlSize, err := from.WriteMsgUDP([]byte(text), control, addressOf(to))
	if size != len(text) || controlSize != len(control) || err != nil {
		t.Fatalf("sent %d and %d bytes: %v", size, controlSize, err)
	}
}

// batch returns size empty messages, with buffers like those that quic-go reads into.
func batch(size int) []ipv4.Message {
	messages := make([]ipv4.Message, size)
	for i := range messages {
		messages[i].Buffers = [][]byte{make([]byte, 1452)}
		messages[i].OOB = make([]byte, 128)
	}
	return messages
}

// read reads at least count datagrams and returns their texts.
func read(t *testing.T, c udpConn, count int) []string {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	var texts []string
	for len(texts) < count {
		messages := batch(8)
		buffers := make([]*byte, len(messages))
		for i := range messages {
			buffers[i] = &messages[i].Buffers[0][0]
		}
		got, err := c.ReadBatch(messages, 0)
		if err != nil || got == 0 {
			t.Fatalf("%d messages, %v", got, err)
		}
		for i := range messages {
			if &messages[i].Buffers[0][0] != buffers[i] {
				t.Errorf("the buffer of message %d has moved", i)
			}
		}
		for _, m := range messages[:got] {
			texts = append(texts, string(m.Buffers[0][:m.N]))
		}
	}
	return texts
}

// receive returns the next datagram at a plain socket, and the control data with it.
func receive(t *testing.T, socket *net.UDPConn) (text string, control []byte) {
	t.Helper()
	_ = socket.SetReadDeadline(time.Now().Add(time.Minute))
	data, control := make([]byte, 2000), make([]byte, 128)
	size, controlSize, _, _, err := socket.ReadMsgUDP(data, control)
	if err != nil {
		t.Fatal(err)
	}
	return string(data[:size]), control[:controlSize]
}

// TestBatchesWithoutLostDatagrams sends datagrams that are lost between others that arrive. The
// loopback keeps their order, so a datagram is lost if a later one has arrived without it.
func TestBatchesWithoutLostDatagrams(t *testing.T) {
	n1, n2, frontEnd := onUDP(t)
	begin(n1, n2, cluster.Fault{Kind: cluster.Partition, Lasts: time.Minute, Peers: []string{"n2"}})
	var want []string
	for i := range 100 {
		write(t, n2, n1, fmt.Sprint("lost ", i))
		text := fmt.Sprint("a longer text than the one before ", i)
		write(t, frontEnd, n1, text)
		want = append(want, text)
	}
	if difference := cmp.Diff(want, read(t, n1, 100)); difference != "" {
		t.Error(difference)
	}
	write(t, n1, n2, "lost")
	write(t, n1, frontEnd, "arrives")
	if text, _ := receive(t, frontEnd); text != "arrives" {
		t.Errorf("%q", text)
	}
	n1.faulty.network.Heal()
	write(t, n1, n2, "healed")
	if text, _ := receive(t, n2); text != "healed" {
		t.Errorf("%q", text)
	}
	write(t, n2, n1, "healed")
	if texts := read(t, n1, 1); texts[0] != "healed" {
		t.Errorf("%q", texts)
	}
}

// TestLateBatches shows that every late datagram arrives, and none too early, however many there
// are at once.
func TestLateBatches(t *testing.T) {
	const delay, count = 30 * time.Millisecond, 100
	n1, n2, _ := onUDP(t)
	begin(n1, n2, cluster.Fault{Kind: cluster.Latency, Delay: delay})
	var sent []string
	sending := time.Now()
	for i := range count {
		sent = append(sent, fmt.Sprint(i))
		write(t, n2, n1, sent[i])
		write(t, n1, n2, sent[i])
	}
	for _, want := range sent {
		if text, _ := receive(t, n2); text != want {
			t.Fatalf("%q arrived, want %q", text, want)
		}
	}
	if took := time.Since(sending); took < delay {
		t.Errorf("n2 has all after %v", took)
	}
	reading := time.Now()
	got := read(t, n1, count)
	if took := time.Since(reading); took < delay { // the delay begins when a datagram is read from the socket
		t.Errorf("n1 has all after %v", took)
	}
	if difference := cmp.Diff(sent, got); difference != "" {
		t.Error(difference)
	}
}

// control returns control data for the kernel, or from it.
func control(level, kind int32, value []byte) []byte {
	data := make([]byte, syscall.CmsgSpace(len(value)))
	header := (*syscall.Cmsghdr)(unsafe.Pointer(&data[0]))
	header.Level, header.Type = level, kind
	header.SetLen(syscall.CmsgLen(len(value)))
	copy(data[syscall.CmsgLen(0):], value)
	return data
}

// TestControlDataIsKept shows that delayed datagrams keep their control data: the ECN marks, and the segment size with
// which the kernel splits one write into several datagrams (GSO).
func TestControlDataIsKept(t *testing.T) {
	const (
		solUDP, udpSegment = 17, 103 // of the kernel; package syscall does not have them
		marked             = 2       // ECT(0)
	)
	for _, delay := range []time.Duration{0, 20 * time.Millisecond} {
		n1, n2, _ := onUDP(t)
		for _, socket := range []syscall.Conn{n1, n2} {
			raw, err := socket.SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			var failed error
			err = raw.Control(func(descriptor uintptr) {
				failed = syscall.SetsockoptInt(int(descriptor), syscall.IPPROTO_IP, syscall.IP_RECVTOS, 1)
			})
			if errors.Join(err, failed) != nil {
				t.Fatal(err, failed)
			}
		}
		if delay > 0 {
			begin(n1, n2, cluster.Fault{Kind: cluster.Latency, Delay: delay})
		}
		mark := control(syscall.IPPROTO_IP, syscall.IP_TOS, []byte{marked})
		divided := slices.Concat(control(solUDP, udpSegment, binary.NativeEndian.AppendUint16(nil, 1000)), mark)
		arrives := control(syscall.IPPROTO_IP, syscall.IP_TOS, []byte{marked})
		write(t, n1, n2, strings.Repeat("a", 1000)+strings.Repeat("b", 500), divided...)
		for _, want := range []string{strings.Repeat("a", 1000), strings.Repeat("b", 500)} {
			text, got := receive(t, n2)
			if text != want || string(got) != string(arrives) {
				t.Errorf("late by %v: %d bytes with %x arrived, want %d with %x", delay, len(text), got, len(want), arrives)
			}
		}
		write(t, n2, n1, "back", mark...)
		messages := batch(2)
		_ = n1.SetReadDeadline(time.Now().Add(time.Minute))
		count, err := n1.ReadBatch(messages, 0)
		if m := messages[0]; count != 1 || err != nil || string(m.Buffers[0][:m.N]) != "back" || string(m.OOB[:m.NN]) != string(arrives) ||
			m.Addr.String() != n2.LocalAddr().String() {
			t.Errorf("late by %v: %d messages, %+v, %v", delay, count, m, err)
		}
	}
}

func TestReadingBatchesEnds(t *testing.T) {
	n1, n2, _ := onUDP(t)
	begin(n1, n2, cluster.Fault{Kind: cluster.Latency, Delay: time.Second})
	write(t, n2, n1, "late")
	_ = n1.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if count, err := n1.ReadBatch(batch(4), 0); count > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%d messages, %v", count, err)
	}
	n1.Close()
	_ = n1.SetReadDeadline(time.Time{})
	if count, err := n1.ReadBatch(batch(4), 0); count > 0 || !errors.Is(err, net.ErrClosed) {
		t.Errorf("%d messages, %v", count, err)
	}
}
