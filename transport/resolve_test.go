package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// nameServer answers every question with 127.0.0.1 or ::1. It never answers questions that come
// while it is mute.
type nameServer struct {
	socket net.PacketConn
	mute   atomic.Bool
	heard  chan struct{} // receives an element for each question, while there is room
}

func startNameServer(t *testing.T) *nameServer {
	t.Helper()
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &nameServer{socket: socket, heard: make(chan struct{}, 64)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.run()
	}()
	standard := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		dialer := net.Dialer{Resolver: new(net.Resolver)} // not the standard one: a lookup that was given up may still dial
		return dialer.DialContext(ctx, "udp", socket.LocalAddr().String())
	}}
	t.Cleanup(func() {
		net.DefaultResolver = standard
		socket.Close()
		<-done
	})
	return s
}

func (s *nameServer) run() {
	question := make([]byte, 512)
	for {
		count, from, err := s.socket.ReadFrom(question)
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				panic(err)
			}
			return
		}
		select {
		case s.heard <- struct{}{}:
		default:
		}
		if !s.mute.Load() {
			_, _ = s.socket.WriteTo(answerTo(question[:count]), from)
		}
	}
}

// answerTo makes the answer to one question as RFC 1035 has it, without what came after the
// question.
func answerTo(message []byte) []byte {
	const header, typeA, typeAAAA = 12, 1, 28
	end := header
	for message[end] != 0 { // the labels of the name
		end += 1 + int(message[end])
	}
	end += 1 + 4 // the root, type and class
	isA := binary.BigEndian.Uint16(message[end-4:]) == typeA
	answer := append([]byte(nil), message[:end]...)
	binary.BigEndian.PutUint16(answer[2:], 0x8180) // a response, without an error
	binary.BigEndian.PutUint16(answer[10:], 0)     // no additional records
	binary.BigEndian.PutUint16(answer[6:], 1)      // one answer
	if isA {
		answer = append(answer, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1)
	} else {
		answer = append(answer, 0xc0, header, 0, typeAAAA, 0, 1, 0, 0, 0, 0, 0, 16)
		answer = append(answer, net.IPv6loopback...)
	}
	return answer
}

// TestNamesAreLookedUpAgain connects to a node whose name server is mute at first. The connection
// is made as soon as the server answers, although the first lookups still wait for their answers.
func TestNamesAreLookedUpAgain(t *testing.T) {
	names := startNameServer(t)
	node := start(t, "n1", Config{})
	node.Serve(&stub{propose: echo})
	_, port, err := net.SplitHostPort(node.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	frontEnd := start(t, "fe1", Config{})
	names.mute.Store(true)
	outcome := make(chan error, 3)
	for i := range cap(outcome) { // connections of their own, to one name
		replica := frontEnd.Replica("n1.dems.test.:" + port)
		go func() {
			_, err := replica.Propose(t.Context(), fmt.Append(nil, i))
			outcome <- err
		}()
	}
	for range cap(outcome)*2 + 1 { // each asks for both kinds of address, and one asks again
		select {
		case <-names.heard:
		case err := <-outcome:
			t.Fatalf("given up: %v", err)
		}
	}
	names.mute.Store(false)
	for range cap(outcome) {
		if err := <-outcome; err != nil {
			t.Error(err)
		}
	}
}

// dualStackName returns a name with an IPv4 and an IPv6 address, and the port of a socket.
func dualStackName(socket net.Addr) string {
	return fmt.Sprint("n1.dems.test.:", socket.(*net.UDPAddr).Port)
}

// TestEveryAddressIsTried dials a node that listens on one of the two addresses of its name. The
// other address is silent, or the caller's socket cannot send to it.
func TestEveryAddressIsTried(t *testing.T) {
	startNameServer(t)
	for _, test := range []struct{ node, caller string }{
		{"127.0.0.1:0", ":0"}, {"127.0.0.1:0", "127.0.0.1:0"}, {"[::1]:0", ":0"}, {"[::1]:0", "[::1]:0"},
	} {
		node := start(t, "n1", Config{PacketConn: udp(t, test.node)})
		node.Serve(&stub{propose: echo})
		caller := start(t, "n2", Config{PacketConn: udp(t, test.caller)})

		_, err := caller.Replica(dualStackName(node.Addr())).Propose(t.Context(), []byte("entry"))
		if err != nil {
			t.Errorf("from %s to %s: %v", test.caller, test.node, err)
		}
		select {
		case <-caller.Failed():
			t.Errorf("from %s to %s: the caller's socket counts as broken", test.caller, test.node)
		default:
		}
	}
}

func TestDialErrorNamesEveryAddress(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		connector := lab.start("fe1", Config{DialTimeout: time.Second}).Replica("n1").connector
		_, err := connector.dialAny(t.Context(), connector.endpoint.transport,
			[]net.Addr{lab.socket("a").LocalAddr(), lab.socket("b").LocalAddr()})
		if err == nil || !strings.Contains(err.Error(), "a: no response within 1s; b: no response within 1s") {
			t.Errorf("got %v", err)
		}
	})
}
