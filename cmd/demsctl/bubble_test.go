package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"testing/synctest"

	"dems/test/fakecluster"
)

// runInBubble is run in synthetic time, so that a timeout expires only when demsctl and the front
// ends all wait. The caller is in a synctest bubble; the front ends were started outside of it.
func runInBubble(ctx context.Context, t *testing.T, arguments []string, stdout, stderr io.Writer,
	getenv func(string) string, frontEnds ...*fakecluster.FrontEnd) int {
	p := &program{stdout: stdout, stderr: stderr, getenv: getenv, transport: pipesTo(t, frontEnds)}
	defer synctest.Wait() // for the front ends
	return exitStatus(p.execute(ctx, newRoot(p), arguments))
}

// pipesTo returns a transport that reaches front ends without a network, which would stop the clock
// of a bubble. Other addresses refuse the connection.
func pipesTo(t *testing.T, frontEnds []*fakecluster.FrontEnd) *http.Transport {
	transport := &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		for _, frontEnd := range frontEnds {
			if frontEnd.URL == "http://"+address {
				near, far := net.Pipe()
				_ = http.Serve(&oneConnection{far}, frontEnd) // returns at once; far is served until near is closed
				return near, nil
			}
		}
		return nil, syscall.ECONNREFUSED
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// oneConnection is a listener that accepts one connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*oneConnection) Close() error   { return nil }
func (*oneConnection) Addr() net.Addr { return &net.TCPAddr{} }
