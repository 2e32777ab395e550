package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// The codes with which a server closes a connection or resets a stream.
const (
	connectionClosed  quic.ApplicationErrorCode = 0
	connectionRefused quic.ApplicationErrorCode = 1 // the connection was rejected before any request was read
	streamClosed      quic.StreamErrorCode      = 0
	streamRefused     quic.StreamErrorCode      = 1 // acceptRaft has rejected the stream
)

// refused reports whether err means that the peer rejected this server's connection. In that case, the peer has not
// read any request on it.
func refused(err error) bool {
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return closed.Remote && closed.ErrorCode == connectionRefused
	}
	broken, ok := errors.AsType[*quic.TransportError](err)
	return ok && broken.Remote && (broken.ErrorCode.IsCryptoError() || // the TLS handshake has failed
		broken.ErrorCode == quic.ConnectionRefused) // it is shutting down
}

const (
	// firstCryptoError is what QUIC adds to the number of a TLS alert (RFC 9001, section 4.8).
	firstCryptoError quic.TransportErrorCode = 0x100
	// certificateExpired is the TLS alert certificate_expired.
	certificateExpired = firstCryptoError + 45
)

// certificateAlerts are the TLS alerts with which a node rejects a certificate (RFC 8446, section 6). A handshake can
// also fail for other reasons, for example because the peer speaks another protocol.
var certificateAlerts = []quic.TransportErrorCode{
	firstCryptoError + 42, // bad_certificate
	firstCryptoError + 43, // unsupported_certificate
	certificateExpired,
	firstCryptoError + 48,  // unknown_ca
	firstCryptoError + 116, // certificate_required: the client has no certificate from a CA that the node accepts
}

// explainExpiry wraps err if it means that the peer rejected this server's certificate as expired. QUIC's own message
// sounds as if the peer's certificate had expired.
func explainExpiry(err error) error {
	if broken, ok := errors.AsType[*quic.TransportError](err); ok && broken.ErrorCode == certificateExpired {
		return fmt.Errorf("the node rejects the certificate of this process as expired; run demsd pki renew, or check the clocks (%w)", err)
	}
	return err
}

// newCertificateAdvice begins the reason with which a server closes a connection because the peer's certificate was
// revoked, or is no longer trusted. Version 0.12.0 sends the same text.
const newCertificateAdvice = "issue a new certificate for "

// markRejection wraps err in a cluster.CertificateRejection if the peer has rejected or closed a connection because of
// this server's certificate. It returns any other error unchanged.
func markRejection(err error) error {
	closed, isClosed := errors.AsType[*quic.ApplicationError](err)
	if isClosed && closed.Remote && strings.HasPrefix(closed.ErrorMessage, newCertificateAdvice) {
		return &cluster.CertificateRejection{Reason: closed.ErrorMessage, Err: err}
	}
	broken, isBroken := errors.AsType[*quic.TransportError](err)
	if isBroken && broken.Remote && slices.Contains(certificateAlerts, broken.ErrorCode) {
		alert := tls.AlertError(broken.ErrorCode - firstCryptoError)
		return &cluster.CertificateRejection{Reason: alert.Error(), Err: explainExpiry(err)}
	}
	return err
}

// serverTLS returns the TLS configuration for accepting connections, which requires a client certificate from a trusted
// CA. Each handshake uses the current credentials, and begins with a call of inspect.
func (c *Credentials) serverTLS(inspect func(*tls.ClientHelloInfo)) *tls.Config {
	return &tls.Config{
		NextProtos: protocols(),
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			inspect(hello)
			config := c.newTLS()
			config.ClientAuth = tls.RequireAndVerifyClientCert
			config.ClientCAs = config.RootCAs
			return config, nil
		},
	}
}

// clientTLS returns the TLS configuration for dialling node. If node is "", it accepts the certificate of any node.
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
		// Without session resumption, every new connection must present a certificate that is valid at that time.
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

// verifyPeer checks that the peer's certificate identifies a node or a front end. It runs after the standard
// verification of the chain, validity period and name. On the dialling side, that name check has already ruled out
// front ends.
func verifyPeer(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("no certificate")
	}
	_, _, err := identity(state.PeerCertificates[0])
	return err
}
