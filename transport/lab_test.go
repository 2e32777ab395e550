package transport

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"dems/test/faultnet"
)

// lab is a simulated network in virtual time. It has its own certificates, because the shared ones are not valid at the
// date of the virtual clock.
type lab struct {
	t       *testing.T
	network *faultnet.Network
	pki     string
}

// inLab runs test in a synctest bubble, and closes the lab's endpoints afterwards. Any goroutine that is still running
// then fails the test.
func inLab(t *testing.T, test func(t *testing.T, lab *lab)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t, network: faultnet.New(1), pki: t.TempDir()}
		t.Cleanup(func() { l.network.Close() })
		if err := issueAll(l.pki); err != nil {
			t.Fatal(err)
		}
		test(t, l)
	})
}

func (l *lab) socket(address string) net.PacketConn {
	l.t.Helper()
	socket, err := l.network.Listen(address)
	if err != nil {
		l.t.Fatal(err)
	}
	return socket
}

// renew replaces a server's certificate and private key.
func (l *lab) renew(node string) {
	l.t.Helper()
	err := errors.Join(os.Remove(filepath.Join(l.pki, node+".crt")), os.Remove(filepath.Join(l.pki, node+".key")))
	if err := errors.Join(err, Issue(l.pki, l.pki, RoleNode, node)); err != nil {
		l.t.Fatal(err)
	}
}

// start opens an endpoint whose address is its name, and which finds every node under its name.
func (l *lab) start(name string, config Config) *Endpoint {
	l.t.Helper()
	if config.Credentials == nil {
		config.Credentials = credentials(l.t, l.pki, name)
	}
	config.PacketConn = l.socket(name)
	if config.Resolve == nil {
		config.Resolve = byName
	}
	endpoint, err := Listen(config)
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { endpoint.Close() })
	return endpoint
}
