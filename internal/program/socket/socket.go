// Package socket connects programs to the front end on their machine by a Unix socket. That way needs neither DNS nor a
// certificate, so backups continue when those fail. The permissions of the socket's directory take the place of TLS.
package socket

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"syscall"

	"dems/internal/network/machines"
)

// Listen listens at a path. It replaces a socket that a killed process has left, and nothing else.
func Listen(path string) (net.Listener, error) {
	if isAbandoned(path) {
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	return net.Listen("unix", path)
}

func isAbandoned(path string) bool {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != fs.ModeSocket {
		return false
	}

	conn, err := net.Dial("unix", path)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Transport sends requests for https:// URLs to a socket. While nobody listens there, it sends them to the URL's
// host, whose certificate it checks: after an upgrade, a front end without a socket may still be running.
func Transport(path string, roots *x509.CertPool) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if conn, err := new(net.Dialer).DialContext(ctx, "unix", path); err == nil {
			return conn, nil
		}
		conn, hostErr := dialTLS(ctx, network, address, roots)
		if hostErr == nil {
			return conn, nil
		}

		// The front end may have been starting. It opens its socket after its port, but before its first handshake.
		if conn, err := new(net.Dialer).DialContext(ctx, "unix", path); err == nil {
			return conn, nil
		}
		return nil, hostErr
	}
	return &http.Transport{DialTLSContext: dial, DisableCompression: true, MaxIdleConnsPerHost: idleConnections}
}

// dialTLS connects to address, and checks its certificate against roots.
func dialTLS(ctx context.Context, network, address string, roots *x509.CertPool) (net.Conn, error) {
	conn, err := machines.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}

	host, _, _ := net.SplitHostPort(address) // valid, as Dial succeeded
	secure := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: host})
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // no request was sent
		return nil, err
	}
	return secure, nil
}

// idleConnections matches the number of requests that a front end serves at once, so that an import or a benchmark
// can reuse all of its connections.
const idleConnections = 4096
