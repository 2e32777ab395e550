package health_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/rest"
	"dems/test/faultnet"
	"dems/transport"
)

func TestIdleClusterRaisesNoAlarm(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		time.Sleep(2 * time.Second) // the entries and log lines of the start are complete
		applied, logged := h.Status("n1").Applied, len(h.Log.Of("n2"))

		for range 13 { // longer than the 10 s after which a node can count as stalled (quorum.StallLimit)
			time.Sleep(time.Second)
			if status, checks := get(h.handler, "/readyz"); status != http.StatusOK || h.states() != allHealthy {
				h.t.Fatalf("%s\n%s", h.states(), checks)
			}
		}
		if now := h.Status("n1").Applied; now != applied {
			h.t.Errorf("looking at the cluster wrote %d entries", now-applied)
		}

		h.write(1)
		if log := h.Log.Of("n2")[logged:]; h.states() != allHealthy || strings.Contains(log, "problem") {
			h.t.Errorf("after the first write: %s\n%s", h.states(), log)
		}
	})
}

func TestEmptyNodeThatWaitsIsNotHealthy(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.StartNode("n1")
		time.Sleep(4 * time.Second) // longer than the 3 s of grace after a start

		h.awaitStates("down waiting, down unreachable, down unreachable")
		h.wantMetric("n1", `dems_node_problem{code="waiting"} 1`)
	})
}

func TestNewClusterSurvivesAsSoonAsAllAreHealthy(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.Eventually("all are healthy", func(context.Context) error {
			if states := h.states(); states != allHealthy {
				return errors.New(states)
			}
			return nil
		})

		h.KillNode("n3")
		h.write(1)
	})
}

// n3 still responds to the front end, but is cut off from the leader.
func TestNodeWithoutProgressIsNotHealthy(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.cut("n1", "n3")
		h.write(3)

		h.awaitStates("healthy, healthy, down no_progress no_leader")
		h.wantProblemShown("n3", "no_progress", "no progress")

		h.Network.Heal()
		h.awaitStates(allHealthy)
		h.KillNode("n1")
		h.write(1)
	})
}

func TestFollowersThatDoNotReachEachOtherAreNotHealthy(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.cut("n2", "n3")
		h.awaitStates("healthy, down cut_off, down cut_off")

		h.Network.Heal()
		h.awaitStates(allHealthy)
	})
}

func (h *harness) cut(a, b cluster.NodeID) {
	h.Network.SetLink(h.Address(a), h.Address(b), faultnet.Link{Cut: true})
	h.Network.SetLink(h.Address(b), h.Address(a), faultnet.Link{Cut: true})
}

func TestExpiredCertificate(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.issue("n3", 5*time.Second)
		for _, id := range h.IDs() {
			h.StartNode(id)
		}
		h.awaitStates("healthy, healthy, healthy certificate_ending")
		h.write(1)
		h.must(h.core.Transfer(h.t.Context(), "n1"))

		h.awaitStates("healthy, healthy, down certificate_expired")
		h.wantProblemShown("n3", "certificate_expired", "expired")

		// A front end that starts now cannot connect, and says why.
		h.handler = rest.NewHandler(h.Core("fe2"), rest.Config{})
		h.awaitStates("healthy, healthy, down certificate_expired")
	})
}

// issue gives a node a certificate that expires soon.
func (h *harness) issue(id cluster.NodeID, lifetime time.Duration) {
	pki := filepath.Join(filepath.Dir(h.Dir(id)), "pki")
	load := func(name string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(filepath.Join(pki, name+".crt"), filepath.Join(pki, name+".key"))
		h.must(err)
		return pair
	}
	h.must(transport.Issue(pki, pki, transport.RoleNode, string(id)))

	authority, leaf := load("ca"), load(string(id)).Leaf
	leaf.NotAfter = time.Now().Add(lifetime)
	signed, err := x509.CreateCertificate(rand.Reader, leaf, authority.Leaf, leaf.PublicKey, authority.PrivateKey)
	h.must(err)

	encoded := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	h.must(os.WriteFile(filepath.Join(pki, string(id)+".crt"), encoded, 0o600))
}

// The followers respond later than the 500 ms for which a front end waits for their status. /readyz must pass anyway,
// because writes succeed. Its probes must leave no records in the city log.
func TestReadyWhileSlowNodesWrite(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		for _, id := range []cluster.NodeID{"n2", "n3"} {
			h.must(h.Node(id).Inject(h.t.Context(), cluster.Fault{Kind: cluster.Slow, Delay: 700 * time.Millisecond}))
		}

		for range 4 {
			h.write(1)
			if status, checks := get(h.handler, "/readyz"); status != http.StatusOK {
				h.t.Fatalf("writes succeed, but:\n%s", checks)
			}
			time.Sleep(time.Second)
		}

		h.WaitEqual()
		if records := strings.Count(h.read(h.cityLog("n1")), "\n"); records != int(h.writes) {
			h.t.Errorf("%d records of %d writes: a probe has left one", records, h.writes)
		}
	})
}

// The metric counts only new incidents, and not those that a node replays after a replacement or a restart.
func TestIncidentsAreCountedOnce(t *testing.T) {
	const convictions = `dems_node_incidents_total{kind="conviction"} `
	simulate(t, nil, func(h *harness) {
		replace := func() {
			h.must(h.core.Replace(h.t.Context(), "n3"))
			time.Sleep(2 * time.Second) // the replacement gets under way
			h.awaitStates(allHealthy)
		}
		h.start()
		replace()
		h.wantMetric("n2", convictions+"1")
		h.wantMetric("n3", convictions+"0") // its new incarnation got the whole log

		h.StopNode("n2")
		h.StartNode("n2")
		h.awaitStates(allHealthy)
		h.wantMetric("n2", convictions+"0")

		replace()
		h.wantMetric("n2", convictions+"1")
	})
}
