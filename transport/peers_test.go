package transport

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/faultnet"

	"github.com/quic-go/quic-go"
)

// stranger dials a node with a TLS configuration. It returns how the node ended the connection, or
// nil if it answered.
func stranger(t *testing.T, socket net.PacketConn, address net.Addr, config *tls.Config) error {
	t.Helper()
	defer socket.Close()
	dialler := &quic.Transport{Conn: socket}
	defer dialler.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	connection, err := dialler.Dial(ctx, address, config, &quic.Config{})
	if err != nil {
		return err
	}
	defer connection.CloseWithError(0, "")
	return speak(ctx, connection)
}

// speak sends something, and returns nil if there is an answer.
func speak(ctx context.Context, connection *quic.Conn) error {
	stream, err := connection.OpenStreamSync(ctx)
	if err != nil {
		return err
	}
	stream.Write([]byte("ping"))
	stream.Close()
	_, err = stream.Read(make([]byte, 4))
	return err
}

func TestNodeAdmitsOnlyItsCluster(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{})
		foreign := members(t)
		n2, fe1 := credentials(t, lab.pki, "n2"), credentials(t, lab.pki, "fe1")
		for name, test := range map[string]struct {
			config  *tls.Config
			refusal string // "" = admitted
		}{
			"node":             {n2.clientTLS(""), ""},
			"front end":        {fe1.clientTLS("n1"), ""},
			"no certificate":   {without(n2.clientTLS("")), "tls: certificate required"},
			"other authority":  {trusting(credentials(t, foreign, "n1").clientTLS(""), n2), "tls: unknown certificate authority"},
			"unknown protocol": {speaking("dems/99", n2.clientTLS("")), "tls: no application protocol"},
			"another protocol": {speaking("http/1.1", n2.clientTLS("")), "application protocol"},
		} {
			err := stranger(t, lab.socket(name), node.Addr(), test.config)
			if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("%s: got %v, want %q", name, err, test.refusal)
			}
		}
	})
}

func speaking(protocol string, config *tls.Config) *tls.Config {
	config.NextProtos = []string{protocol}
	return config
}

func without(config *tls.Config) *tls.Config {
	config.Certificates = nil
	return config
}

// trusting lets a client of another cluster accept this cluster's nodes.
func trusting(config *tls.Config, ours *Credentials) *tls.Config {
	config.RootCAs = ours.current.Load().authorities
	return config
}

func TestFrontEndTrustsOnlyNodesOfItsCluster(t *testing.T) {
	foreign := members(t)
	serve := func(credentials *Credentials) string {
		socket := udp(t, "")
		listener, err := quic.Listen(socket, credentials.serverTLS(func(*tls.ClientHelloInfo) {}), &quic.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close(); socket.Close() })
		return socket.LocalAddr().String()
	}
	frontEnd := start(t, "fe1", Config{})
	for name, credentials := range map[string]*Credentials{
		"node of another authority": credentials(t, foreign, "n1"),
		"front end":                 credentials(t, authority, "fe1"),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := frontEnd.Replica(serve(credentials)).Propose(t.Context(), []byte("x"))
			if got := kind(t, err, cluster.NotApplied); !strings.Contains(got.Error(), "x509") {
				t.Errorf("got %v", got)
			}
		})
	}
}

// TestRefusedServerLearnsWhy needs virtual time, like every test that expects the reason for a rejection. QUIC remembers
// a closed connection for only a few round trips, so a client that is delayed for longer may see a stateless reset instead.
func TestRefusedServerLearnsWhy(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		foreign := credentials(t, members(t), "fe1")
		foreign.current.Load().authorities = credentials(t, lab.pki, "fe1").current.Load().authorities
		frontEnd := lab.start("fe1", Config{Credentials: foreign})
		_, err := frontEnd.Replica(node.Addr().String()).Propose(t.Context(), []byte("x"))
		if got := kind(t, err, cluster.NotApplied); !strings.Contains(got.Error(), "unknown certificate authority") {
			t.Errorf("got %v", got)
		}
		if got := Stranger(err); !strings.Contains(got, "rejects") {
			t.Errorf("got %q, which blames the node's certificate", got)
		}
	})
}

// TestExpiredCertificates puts the clock forward: existing connections stay, new ones fail.
func TestExpiredCertificates(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{IdleTimeout: leafLifetime}).Serve(&stub{propose: echo})
		frontEnd := lab.start("fe1", Config{IdleTimeout: leafLifetime})
		propose := func(replica *Replica) error {
			_, err := replica.Propose(t.Context(), []byte("x"))
			return err
		}
		existing := frontEnd.Replica("n1")
		if err := propose(existing); err != nil {
			t.Fatal(err)
		}
		time.Sleep(leafLifetime + time.Second)
		if err := propose(existing); err != nil {
			t.Errorf("the existing connection: %v", err)
		}
		got := kind(t, propose(frontEnd.Replica("n1")), cluster.NotApplied)
		if !strings.Contains(got.Error(), "expired") {
			t.Errorf("a new connection: %v", got)
		}
		// Nor does the node admit a certificate that has expired, whatever the client thinks of the
		// node's.
		dialler := &quic.Transport{Conn: lab.socket("stranger")}
		defer dialler.Close()
		config := frontEnd.config.Credentials.clientTLS("")
		config.Time = func() time.Time { return time.Now().Add(-time.Hour) }
		connection, err := dialler.Dial(t.Context(), faultnet.Addr("n1"), config, &quic.Config{})
		if err == nil {
			err = speak(t.Context(), connection)
		}
		mentions(t, err, "tls: expired certificate")
	})
}
