package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// TestRejectionBeforeStreamOpens uses a node that allows no streams, so its rejection always arrives before the request
// is sent. With a real node, either can come first.
func TestRejectionBeforeStreamOpens(t *testing.T) {
	for name, test := range map[string]struct {
		configure              func(node *tls.Config)
		isCertificateRejection bool
		want                   string
	}{
		"unknown CA": {func(node *tls.Config) { node.ClientCAs = x509.NewCertPool() }, true, "unknown certificate authority"},
		"expired": {func(node *tls.Config) {
			node.Time = func() time.Time { return time.Now().Add(2 * leafLifetime) }
		}, true, "demsd pki renew"},
		"revoked":          {func(*tls.Config) {}, true, newCertificateAdvice},
		"another protocol": {func(node *tls.Config) { node.NextProtos = []string{"h3"} }, false, "application protocol"},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, lab *lab) {
				config, err := credentials(t, lab.pki, "n1").serverTLS(func(*tls.ClientHelloInfo) {}).GetConfigForClient(nil)
				if err != nil {
					t.Fatal(err)
				}
				test.configure(config)
				node := &quic.Transport{Conn: lab.socket("n1")}
				defer node.Close()
				listener, err := node.Listen(config, &quic.Config{MaxIncomingStreams: -1})
				if err != nil {
					t.Fatal(err)
				}
				go rejectAllAsRevoked(t.Context(), listener)

				_, err = lab.start("fe1", Config{}).Replica("n1").Status(t.Context())
				mentions(t, kind(t, err, cluster.NotApplied), test.want)
				if _, got := errors.AsType[*cluster.CertificateRejection](err); got != test.isCertificateRejection {
					t.Errorf("%v is a CertificateRejection: got %t, want %t", err, got, test.isCertificateRejection)
				}
			})
		})
	}
}

// TestRevocationDuringCall expects an unknown outcome, because the node may have read the request before either end
// closed the connection. Only if the node closed it is the revoked certificate this server's.
func TestRevocationDuringCall(t *testing.T) {
	for _, isRemote := range []bool{true, false} {
		closed := &quic.ApplicationError{Remote: isRemote, ErrorCode: connectionClosed, ErrorMessage: newCertificateAdvice + "n1"}
		err := kind(t, callError(t.Context(), cluster.UnknownOutcome, closed), cluster.UnknownOutcome)
		if _, got := errors.AsType[*cluster.CertificateRejection](err); got != isRemote {
			t.Errorf("%v is a CertificateRejection: got %t, want %t", err, got, isRemote)
		}
	}
}

// rejectAllAsRevoked closes every connection whose handshake has succeeded.
func rejectAllAsRevoked(ctx context.Context, listener *quic.Listener) {
	for {
		connection, err := listener.Accept(ctx)
		if err != nil {
			return
		}
		connection.CloseWithError(connectionRefused, newCertificateAdvice+"fe1")
	}
}
