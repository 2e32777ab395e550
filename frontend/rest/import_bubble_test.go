package rest

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"
)

// ServeInBubble serves h on in-memory pipes, so that it works inside a synctest bubble, and returns a client that
// speaks HTTP/2 or HTTP/1.1. It is exported for the import tests in package rest_test.
func ServeInBubble(t *testing.T, h *Handler, http2 bool) *http.Client {
	connect := serveHandler(t, h, Config{})
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return connect().Conn, nil },
	}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)

	t.Cleanup(func() { time.Sleep(time.Second) }) // net/http pauses before it closes a connection
	return &http.Client{Transport: transport}
}
