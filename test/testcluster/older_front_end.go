package testcluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dems/cluster"
	"dems/test/faultnet"
	"dems/transport"

	"github.com/quic-go/quic-go"
)

// ConnectOlderFrontEnd connects to node as the front end name, whose version supports only cluster.Floor. That front
// end sends no requests, and stays connected until disconnect is called. It needs the network in memory.
func (c *Cluster) ConnectOlderFrontEnd(name string, node cluster.NodeID) (disconnect func()) {
	c.t.Helper()
	if err := transport.Issue(c.pki(), c.pki(), transport.RoleFrontEnd, name); err != nil {
		c.t.Fatal(err)
	}
	load := func(name string) (tls.Certificate, error) {
		return tls.LoadX509KeyPair(filepath.Join(c.pki(), name+".crt"), filepath.Join(c.pki(), name+".key"))
	}
	own, ownErr := load(name)
	theirs, theirErr := load(string(node))
	authority, authorityErr := os.ReadFile(filepath.Join(c.pki(), "ca.crt"))
	if err := errors.Join(ownErr, theirErr, authorityErr); err != nil {
		c.t.Fatal(err)
	}
	secure := &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool(), ServerName: theirs.Leaf.DNSNames[0],
		NextProtos: []string{fmt.Sprint("dems/", cluster.Floor)},
	}
	secure.RootCAs.AppendCertsFromPEM(authority)

	dialler := &quic.Transport{Conn: c.listen(name + ":7000")}
	c.t.Cleanup(func() { _ = errors.Join(dialler.Close(), dialler.Conn.Close()) })
	connection, err := dialler.Dial(c.t.Context(), faultnet.Addr(c.Address(node)), secure,
		&quic.Config{KeepAlivePeriod: 100 * time.Millisecond, EnableDatagrams: true})
	if err != nil {
		c.t.Fatal(err)
	}
	return func() { _ = connection.CloseWithError(0, "") } // always nil
}
