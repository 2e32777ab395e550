package transport

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/testport"
)

func TestProbe(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		prober := lab.start("n1", Config{})
		lab.network.SetName("alias", "n1")
		lab.start("n2", Config{})
		lab.start("twin", Config{Credentials: credentials(t, lab.pki, "n1")})

		for address, want := range map[string]error{
			"n1": ErrItself, "alias": ErrItself, "n2": ErrAbsent, "nobody": ErrAbsent,
		} {
			if _, err := prober.Probe(t.Context(), "n1", address); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", address, err, want)
			}
		}
		if _, err := prober.Probe(t.Context(), "n1", "twin"); cluster.KindOf(err) != cluster.NotReady {
			t.Errorf("a twin that is starting: %v", err)
		}
	})
}

// TestProbeOnTheLoopback uses real sockets. The dial timeout is an hour, so the test passes only if Probe detects the
// closed port without dialling it.
func TestProbeOnTheLoopback(t *testing.T) {
	pki := t.TempDir()
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err := errors.Join(err, issueAll(pki)); err != nil {
		t.Fatal(err)
	}
	prober, err := Listen(Config{
		Credentials: credentials(t, pki, "n1"), PacketConn: socket, DialTimeout: time.Hour, IdleTimeout: time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer prober.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, port, _ := net.SplitHostPort(socket.LocalAddr().String())
	if _, err := prober.Probe(ctx, "n1", "[::ffff:127.0.0.1]:"+port); !errors.Is(err, ErrItself) {
		t.Errorf("another spelling of its own address: %v", err)
	}

	if _, err := prober.Probe(ctx, "n1", testport.Address(t)); !errors.Is(err, ErrAbsent) || ctx.Err() != nil {
		t.Errorf("a closed port: %v", err)
	}
}
