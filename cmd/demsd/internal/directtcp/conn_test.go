package directtcp

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

// pair returns both ends of a TCP connection. The server's end was accepted through the listener that wrap returns.
func pair(t *testing.T, wrap func(net.Listener) net.Listener) (server net.Conn, client *net.TCPConn) {
	t.Helper()
	inner, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()

	client, err = net.DialTCP("tcp", nil, inner.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	server, err = wrap(inner).Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return server, client
}

// The data is larger than the buffers of the sockets, so both directions have to wait.
func TestEcho(t *testing.T) {
	server, client := pair(t, Listener)
	sent := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent) // never fails

	failures := make(chan error, 2)
	go func() {
		_, err := client.Write(sent)
		failures <- errors.Join(err, client.CloseWrite())
	}()
	go func() {
		got, err := io.ReadAll(server)
		if err == nil {
			_, err = server.Write(got)
		}
		failures <- errors.Join(err, server.Close())
	}()

	got, err := io.ReadAll(client)
	if err = errors.Join(err, <-failures, <-failures); err != nil || !bytes.Equal(sent, got) {
		t.Errorf("%d of %d bytes came back: %v", len(got), len(sent), err)
	}
}

// outcome is what callers can see of a read or write.
type outcome struct {
	count                           int
	operation                       string
	isEOF, isDeadline, isClosed, ok bool
}

func outcomeOf(count int, err error) outcome {
	got := outcome{
		count: count, ok: err == nil, isEOF: err == io.EOF,
		isDeadline: errors.Is(err, os.ErrDeadlineExceeded) && os.IsTimeout(err), isClosed: errors.Is(err, net.ErrClosed),
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok {
		got.operation = failure.Op
	}
	return got
}

func TestOutcomesAreThoseOfPackageNet(t *testing.T) {
	one := make([]byte, 1)
	for name, story := range map[string]func(server net.Conn, client *net.TCPConn) (int, error){
		"an empty read":  func(server net.Conn, _ *net.TCPConn) (int, error) { return server.Read(nil) },
		"an empty write": func(server net.Conn, _ *net.TCPConn) (int, error) { return server.Write(nil) },
		"the client ends": func(server net.Conn, client *net.TCPConn) (int, error) {
			client.Close()
			return server.Read(one)
		},
		"the client resets before a read": func(server net.Conn, client *net.TCPConn) (int, error) {
			client.SetLinger(0)
			client.Close()
			return server.Read(one)
		},
		"the client resets before a write": func(server net.Conn, client *net.TCPConn) (int, error) {
			client.SetLinger(0)
			client.Close()
			server.Read(one) // waits for the reset
			return server.Write(one)
		},
		"a read is too late": func(server net.Conn, _ *net.TCPConn) (int, error) {
			server.SetReadDeadline(time.Now().Add(time.Millisecond))
			return server.Read(one)
		},
		"a write is too late": func(server net.Conn, _ *net.TCPConn) (int, error) {
			server.SetWriteDeadline(time.Unix(1, 0))
			return server.Write(one)
		},
		"the server closes during a read": func(server net.Conn, _ *net.TCPConn) (int, error) {
			go server.Close()
			return server.Read(one)
		},
	} {
		want := outcomeOf(story(pair(t, func(plain net.Listener) net.Listener { return plain })))
		if got := outcomeOf(story(pair(t, Listener))); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}
