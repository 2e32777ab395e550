package transport

import (
	"crypto/tls"
	"errors"
	"fmt"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// Why a connection is closed, or a stream reset.
const (
	connectionClosed  quic.ApplicationErrorCode = 0
	connectionRefused quic.ApplicationErrorCode = 1 // nothing that was sent on it was read
	streamClosed      quic.StreamErrorCode      = 0
	streamRefused     quic.StreamErrorCode      = 1 // no Raft runs here
)

// refused reports whether a connection ended because the peer did not let this server in. Then the
// peer has read nothing that was sent.
func refused(err error) bool {
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return closed.Remote && closed.ErrorCode == connectionRefused
	}
	broken, ok := errors.AsType[*quic.TransportError](err)
	return ok && broken.Remote && (broken.ErrorCode.IsCryptoError() || // the certificate
		broken.ErrorCode == quic.ConnectionRefused) // the peer is closing
}

// certificateExpired is the TLS alert certificate_expired (45), as QUIC reports it (RFC 9001, section 4.8).
const certificateExpired quic.TransportErrorCode = 0x100 + 45

// explainExpiry adds to err whose certificate it is about. QUIC's own text sounds as if it were the peer's.
func explainExpiry(err error) error {
	if broken, ok := errors.AsType[*quic.TransportError](err); ok && broken.ErrorCode == certificateExpired {
		return fmt.Errorf("the node rejects the certificate of this process as expired; run demsd pki renew, or check the clocks (%w)", err)
	}
	return err
}

// serverTLS accepts servers that the cluster's authority certified.
func (c *Credentials) serverTLS() *tls.Config {
	return &tls.Config{
		NextProtos: protocols(),
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			config := c.newTLS()
			config.ClientAuth = tls.RequireAndVerifyClientCert
			config.ClientCAs = config.RootCAs
			return config, nil
		},
	}
}

// clientTLS accepts only nodes, and where a node is named only that one.
func (c *Credentials) clientTLS(node cluster.NodeID) *tls.Config {
	config := c.newTLS()
	config.ServerName = serverName(node)
	return config
}

// newTLS returns the common configuration of both ends of a new connection.
func (c *Credentials) newTLS() *tls.Config {
	current := c.current.Load()
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{current.certificate},
		RootCAs:      current.authorities,
		NextProtos:   protocols(),
		// Every connection shows its certificate again: nothing outlives it by more than the
		// connection.
		SessionTicketsDisabled: true,
		VerifyConnection:       verifyPeer,
	}
}

func serverName(node cluster.NodeID) string {
	if node == "" {
		return roleDomain(RoleNode)
	}
	return string(node) + "." + roleDomain(RoleNode)
}

// verifyPeer runs after the standard verification of chain, time and name. On the dialling side
// that has already insisted on a node.
func verifyPeer(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("no certificate")
	}
	_, _, err := identity(state.PeerCertificates[0])
	return err
}
