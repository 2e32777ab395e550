package balancer

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	version1  = "PROXY TCP4 198.51.100.7 10.0.0.1 4711 443\r\n"
	signature = "\r\n\r\n\x00\r\nQUIT\n"
	addresses = "\xc6\x33\x64\x07\x0a\x00\x00\x01\x12\x67\x01\xbb"
	client    = "198.51.100.7:4711"
	balancer  = "10.0.0.9:1"
)

// from is a listener with one connection, which comes from peer.
type from struct {
	net.Listener
	peer string
	conn net.Conn
}

type addressed struct {
	net.Conn
	peer string
}

func tcp(address string) net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address)) }

func (f from) Accept() (net.Conn, error) { return addressed{f.conn, f.peer}, nil }
func (a addressed) RemoteAddr() net.Addr { return tcp(a.peer) }
func (a addressed) LocalAddr() net.Addr  { return tcp("10.0.0.1:443") }

func accept(t *testing.T, peer string, log io.Writer) (near, accepted net.Conn) {
	t.Helper()
	networks, err := ParseNetworks([]string{" 10.0.0.0/24", "127.0.0.1", ""})
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	accepted, _ = networks.Listen(from{peer: peer, conn: far}, false, slog.New(slog.NewTextHandler(log, nil))).Accept()
	return near, accepted
}

func TestWhoseHeaderCounts(t *testing.T) {
	for name, test := range map[string]struct {
		peer, header     string
		address, read    string
		isCheck, isNoted bool
	}{
		"version 1":     {balancer, version1, client, "GET", false, false},
		"version 2":     {balancer, signature + "\x21\x11\x00\x0c" + addresses, client, "GET", false, false},
		"with a field":  {balancer, signature + "\x21\x11\x00\x11" + addresses + "\xea\x00\x02ab", client, "GET", false, false},
		"IPv6":          {"[::ffff:10.0.0.9]:1", "PROXY TCP6 2001:db8::1 2001:db8::2 1 443\r\n", "[2001:db8::1]:1", "GET", false, false},
		"a check":       {balancer, signature + "\x20\x11\x00\x0c" + addresses, balancer, "GET", true, false},
		"no TCP":        {balancer, signature + "\x21\x12\x00\x0c" + addresses, balancer, "GET", false, false},
		"forged":        {"192.0.2.1:1", version1, "192.0.2.1:1", version1 + "GET", false, false},
		"forged inside": {balancer, version1 + "PROXY UNKNOWN\r\n", client, "PROXY UNKNOWN\r\nGET", false, false},
		"missing":       {balancer, "", balancer, "", false, true},
		"broken":        {balancer, "PROXY TCP4 nobody 10.0.0.1 1 443\r\n", balancer, "", false, true},
		"loopback":      {"127.0.0.1:1", "", "127.0.0.1:1", "GET", false, false},
		"own machine":   {"10.0.0.1:1", "", "10.0.0.1:1", "GET", false, false},
	} {
		var log strings.Builder
		near, accepted := accept(t, test.peer, &log)
		go func() {
			for piece := range slices.Chunk([]byte(test.header+"GET"), 3) {
				_, _ = near.Write(piece)
			}
			near.Close()
		}()

		var told string
		relayed, isRelayed := accepted.(*conn)
		if isRelayed {
			relayed.OnAddress(func(address net.Addr) { told = address.String() })
		}
		read, _ := io.ReadAll(accepted)
		accepted.Close()

		got := fmt.Sprintf("%v %q %v %v", accepted.RemoteAddr(), read, isRelayed && relayed.IsCheck(), log.Len() > 0)
		if want := fmt.Sprintf("%v %q %v %v", test.address, test.read, test.isCheck, test.isNoted); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		if isRelayed && test.read != "" && told != test.address {
			t.Errorf("%s: it counts for %q", name, told)
		}
	}
}

func TestSilentConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		_, accepted := accept(t, balancer, &log)
		began, address := time.Now(), accepted.RemoteAddr().String()
		_, err := accepted.Read(make([]byte, 1))
		if address != balancer || time.Since(began) != headerTimeout || !errors.Is(err, os.ErrDeadlineExceeded) || log.Len() > 0 {
			t.Errorf("%s, %v after %v; logged %q", address, err, time.Since(began), &log)
		}
	})
}

func TestBadNetworks(t *testing.T) {
	for _, text := range []string{"balancer.example.org", "10.0.0.0/33", "10.0.0.9:443", "::ffff:10.0.0.0/120"} {
		if _, err := ParseNetworks([]string{text}); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
