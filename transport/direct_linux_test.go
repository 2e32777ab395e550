//go:build amd64 || arm64

package transport

import (
	"errors"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

func openDirect(t *testing.T, address string) *directSocket {
	t.Helper()

	socket := direct(udp(t, address)).(*directSocket)
	t.Cleanup(func() { socket.Close() })
	socket.SetReadDeadline(time.Now().Add(time.Minute))
	return socket
}

func loopbackOf(socket net.PacketConn) *net.UDPAddr {
	return &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: socket.LocalAddr().(*net.UDPAddr).Port}
}

func newMessages(count int) []ipv4.Message {
	messages := make([]ipv4.Message, count)
	for i := range messages {
		messages[i] = ipv4.Message{Buffers: [][]byte{make([]byte, 100)}, OOB: make([]byte, 100)}
	}
	return messages
}

// Nodes usually listen on one address, and front ends on all IPv4 and IPv6 addresses.
func TestDirectSocketsExchangeDatagrams(t *testing.T) {
	for _, addresses := range [][2]string{{"127.0.0.1:0", ":0"}, {":0", "127.0.0.1:0"}, {":0", ":0"}} {
		from, to := openDirect(t, addresses[0]), openDirect(t, addresses[1])

		const count = 3 * maxReadBatch
		for i := range count {
			data := []byte(strconv.Itoa(i))
			size, _, err := from.WriteMsgUDP(data, nil, loopbackOf(to))
			if err != nil || size != len(data) {
				t.Fatalf("%v: wrote %d bytes, %v", addresses, size, err)
			}
		}

		messages := newMessages(count)
		for next := 0; next < count; {
			read, err := to.ReadBatch(messages, 0)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range messages[:read] {
				text := string(m.Buffers[0][:m.N])
				if text != strconv.Itoa(next) || m.Addr.String() != loopbackOf(from).String() || m.NN != 0 {
					t.Fatalf("%v: datagram %d is %q from %v", addresses, next, text, m.Addr)
				}
				next++
			}
		}
	}
}

func TestDirectSocketsCarryControlMessages(t *testing.T) {
	socket := openDirect(t, "127.0.0.1:0")
	if err := ipv4.NewPacketConn(socket.UDPConn).SetControlMessage(ipv4.FlagDst, true); err != nil {
		t.Fatal(err)
	}

	source := ipv4.ControlMessage{Src: net.IPv4(127, 0, 0, 2)}
	if _, _, err := socket.WriteMsgUDP([]byte("x"), source.Marshal(), loopbackOf(socket)); err != nil {
		t.Fatal(err)
	}

	messages := newMessages(1)
	_, err := socket.ReadBatch(messages, 0)
	var got ipv4.ControlMessage
	if err := errors.Join(err, got.Parse(messages[0].OOB[:messages[0].NN])); err != nil {
		t.Fatal(err)
	}
	if !got.Dst.Equal(loopbackOf(socket).IP) || !messages[0].Addr.(*net.UDPAddr).IP.Equal(source.Src) {
		t.Errorf("from %v to %v", messages[0].Addr, got.Dst)
	}
}

func TestDirectSocketsFailAsOthersDo(t *testing.T) {
	socket := openDirect(t, "127.0.0.1:0")

	_, _, err := socket.WriteMsgUDP(make([]byte, 1<<16), nil, loopbackOf(socket))
	if _, isCall := errors.AsType[*os.SyscallError](err); !isCall || !errors.Is(err, unix.EMSGSIZE) {
		t.Errorf("too large: %v", err)
	}
	_, _, err = socket.WriteMsgUDP([]byte("x"), nil, &net.UDPAddr{IP: net.IPv6loopback, Port: loopbackOf(socket).Port})
	if _, isAddress := errors.AsType[*net.AddrError](err); !isAddress {
		t.Errorf("another family: %v", err)
	}

	socket.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := socket.ReadBatch(newMessages(1), 0); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}

	socket.Close()
	if _, err := socket.ReadBatch(newMessages(1), 0); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
}
