package frontend

import (
	"context"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// revocationLog records the calls of Config.Revoked.
type revocationLog struct {
	mu      sync.Mutex
	revoked map[string]time.Time
	calls   int
}

func (v *revocationLog) set(revoked map[string]time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	// NewCore calls it with nil, which means that the revocations are not known yet.
	if (revoked == nil) != (v.calls == 0) {
		panic("only the first call has no revocations")
	}
	v.revoked, v.calls = revoked, v.calls+1
}

func (v *revocationLog) want(h *harness, subjects ...string) {
	h.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.revoked) != len(subjects) {
		h.t.Errorf("revoked is %v, want %v", v.revoked, subjects)
	}
	for _, subject := range subjects {
		if v.revoked[subject].IsZero() {
			h.t.Errorf("revoked is %v, want %v", v.revoked, subjects)
		}
	}
}

// Every front end learns of a revocation within a second, including one that starts later. Front ends watch
// NodeStatus.Revocations, the log index of the newest revocation. A node that lies about it changes nothing.
func TestRevocationsReachAllFrontEnds(t *testing.T) {
	for name, claim := range map[string]func(*cluster.NodeStatus){
		"right": nil,
		"none":  func(status *cluster.NodeStatus) { status.Revocations = 0 },
		"more":  func(status *cluster.NodeStatus) { status.Revocations = 1 << 60 },
		// The sum over the three nodes stays the same, so a front end that watched only the sum would miss the change.
		"less by as much as the others have more": func(status *cluster.NodeStatus) {
			status.Revocations = 1<<60 - 2*status.Revocations
		},
	} {
		t.Run(name, func(t *testing.T) {
			first, second, third := new(revocationLog), new(revocationLog), new(revocationLog)
			withReadyFrontEnd(t, 3, func(h *harness) {
				if claim != nil {
					h.fake.setLies(h.node(2), lies{status: claim})
				}
				other := h.start("fe2", func(c *Config) { c.Revoked = second.set })
				h.awaitReady(other)
				for i, subject := range []string{"MTLC0001", "operator/alice"} {
					if _, err := other.Revoke(context.Background(), cluster.Revocation{Subject: subject, Before: time.Now()}); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
					first.want(h, []string{"MTLC0001", "operator/alice"}[:i+1]...)
					second.want(h, []string{"MTLC0001", "operator/alice"}[:i+1]...)
				}
				h.awaitReady(h.start("fe3", func(c *Config) { c.Revoked = third.set }))
				time.Sleep(time.Second)
				third.want(h, "MTLC0001", "operator/alice")
				// The revocations stay in force while no node responds.
				for _, n := range h.fake.nodes {
					h.fake.setReach(n, dead)
				}
				time.Sleep(time.Minute)
				first.want(h, "MTLC0001", "operator/alice")
				if first.calls > 20 { // a few for each change, and not one for each poll
					t.Errorf("%d calls", first.calls)
				}
			}, func(c *Config) { c.Revoked = first.set })
		})
	}
}

func TestRevocationFails(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		refused := &cluster.ReplicaError{Kind: cluster.BadRequest, Err: context.Canceled} // the cause is arbitrary
		h.fake.setLies(h.node(1), lies{propose: func(context.Context, []byte, proposal) (batchReply, error) { return batchReply{}, refused }})
		revoke := func() dems.Code {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := h.core.Revoke(ctx, cluster.Revocation{Subject: "MTLC0001", Before: time.Now()})
			return dems.CodeOf(err)
		}
		equal(t, dems.Unavailable, revoke())
		refused.Kind = cluster.UnknownOutcome
		equal(t, dems.Indeterminate, revoke())
		// The leader reports success without committing the entry, so no majority ever has the revocation.
		pretend := func(context.Context, []byte, proposal) (batchReply, error) { return batchReply{}, nil }
		h.fake.setLies(h.node(1), lies{propose: pretend})
		equal(t, dems.Indeterminate, revoke())
		h.fake.setLies(h.node(1), lies{})
		equal(t, dems.OK, revoke())
	})
}
