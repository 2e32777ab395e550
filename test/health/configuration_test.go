package health_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/internal/trouble"
	"dems/internal/wait"
	"dems/node"
	"dems/test/internal/story"
	"dems/test/testcluster"
	"dems/transport"
)

// withBulletins starts three nodes and the front end fe1. A bulletin is the report about itself that a front end
// regularly posts to the nodes, and fe1 gets its own from the function bulletin.
func withBulletins(t *testing.T, bulletin func() cluster.Bulletin, change func(*node.Config)) *harness {
	h := &harness{t: t, Cluster: &story.Cluster{Cluster: testcluster.New(t, testcluster.Config{Bulletin: bulletin, Change: change})}}
	for _, id := range h.IDs() {
		h.StartNode(id)
	}
	h.core = h.Core("fe1")
	h.handler = rest.NewHandler(h.core, rest.Config{})
	go h.handler.(*rest.Handler).Watch(t.Context()) // runs the alarm's timers
	h.awaitStates(allHealthy)
	return h
}

// wantAlarmAfterGrace checks that a problem that has just begun raises the alarm after five minutes, and not before.
func (h *harness) wantAlarmAfterGrace() {
	h.t.Helper()
	time.Sleep(4 * time.Minute)
	h.wantAlarm(notRaised, "after four minutes")
	time.Sleep(90 * time.Second)
	h.wantAlarm(raised, "after five minutes")
}

func TestTokenKeyThatTheNodesLack(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := access.CreateKey(dir, dir, "tokens"); err != nil {
			t.Fatal(err)
		}
		verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}

		var keys atomic.Value
		keys.Store(verifier.KeysDigest())
		h := withBulletins(t, func() cluster.Bulletin { return cluster.Bulletin{TokenKeys: keys.Load().(string)} },
			func(config *node.Config) { config.Verifier = verifier })

		keys.Store("one more key") // any other digest than that of the nodes' keys
		h.awaitStates("healthy keys_differ, healthy keys_differ, healthy keys_differ")
		h.wantAlarmAfterGrace()
		keys.Store(verifier.KeysDigest())
		h.awaitStates(allHealthy)
	})
}

func TestTwoFrontEndsWithOneID(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		permanent := cluster.Bulletin{IsPermanent: true} // only permanent front ends are reported as duplicates
		h := withBulletins(t, func() cluster.Bulletin { return permanent }, nil)

		// Imitate a second fe1: the same certificate at another address, posting every 2 s like a real front end.
		credentials, err := transport.LoadCredentials(filepath.Join(filepath.Dir(h.Dir("n1")), "pki"), transport.RoleFrontEnd, "fe1")
		h.must(err)
		socket, err := h.Network.Listen("twin:7000")
		h.must(err)
		twin, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket, Logger: slog.New(slog.DiscardHandler)})
		h.must(err)
		defer twin.Close()

		posting, stop := context.WithCancel(t.Context())
		defer stop()
		for _, id := range h.IDs() {
			go func(replica *transport.Replica) {
				for wait.For(posting, 2*time.Second) {
					_, _ = replica.Post(posting, permanent) // the status shows whether it has arrived
				}
			}(twin.Replica(h.Address(id)))
		}

		h.wantAlarmAfterGrace()
		_, status := get(h.handler, "/v1/cluster")
		h.wantLine(status, `"duplicate_id"`, "fe1")
		h.awaitStates(allHealthy)

		stop()
		time.Sleep(2 * time.Minute) // its bulletins expire, and the alarm clears
		h.wantAlarm(notRaised, "after the second front end has stopped")
	})
}

// fe2 has a certificate from another CA than the node's. Its status must blame the certificate, and not suggest that
// the node has moved to another address.
func TestCertificateErrorIsNamed(t *testing.T) {
	for name, test := range map[string]struct {
		trustsNodes bool // the front end has both CAs
		want        string
	}{
		"another CA":            {want: "unknown authority"},
		"rejected by the nodes": {trustsNodes: true, want: "rejects this front end"},
	} {
		t.Run(name, func(t *testing.T) {
			simulateNodes(t, 1, nil, func(h *harness) {
				h.StartNode("n1")
				h.awaitStates("healthy")

				pki := filepath.Join(filepath.Dir(h.Dir("n1")), "pki")
				ofNodes, other := h.read(pki, "ca.crt"), h.t.TempDir()
				h.must(transport.CreateAuthority(other))
				authorities := h.read(other, "ca.crt")
				if test.trustsNodes {
					authorities += ofNodes
				}
				h.must(os.WriteFile(filepath.Join(pki, "ca.crt"), []byte(authorities), 0o600))
				h.must(transport.Issue(other, pki, transport.RoleFrontEnd, "fe2"))

				core := h.Core("fe2")
				time.Sleep(5 * time.Second) // it tries to connect
				problems := core.Status(h.t.Context()).Nodes[0].Problems
				if !problems.Has(cluster.Unreachable) || strings.Contains(problems.String(), "move") {
					h.t.Errorf("got %s, want unreachable without advice to move", problems)
				}
				h.wantLine(problems.String(), trouble.CertificateError, test.want)
				if cause := problems.All()[0].Cause; cause != cluster.CertificateRejected {
					h.t.Errorf("got the cause %q, want %s", cause, cluster.CertificateRejected)
				}
			})
		})
	}
}
