package node_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// tokens issues and verifies tokens with a cluster's own key.
type tokens struct {
	t      *testing.T
	dir    string
	signer *access.Signer
}

func newTokens(t *testing.T) *tokens {
	t.Helper()
	dir := t.TempDir()
	if err := access.CreateKey(dir, dir, "tokens"); err != nil {
		t.Fatal(err)
	}
	signer, err := access.LoadSigner(dir + "/tokens.key")
	if err != nil {
		t.Fatal(err)
	}
	return &tokens{t, dir, signer}
}

// verifier returns a verifier for one node.
func (issuer *tokens) verifier() *access.Verifier {
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: issuer.dir})
	if err != nil {
		issuer.t.Fatal(err)
	}
	return verifier
}

// as returns a context with a token for who.
func (issuer *tokens) as(who access.Identity) context.Context {
	token, err := issuer.signer.Sign(who, time.Hour)
	if err != nil {
		issuer.t.Fatal(err)
	}
	return access.WithBearer(issuer.t.Context(), token)
}

func operator(name string) access.Identity { return access.Identity{Role: access.Operator, Name: name} }

// TestNodesCheckTokens calls nodes directly, as a hostile front end could.
func TestNodesCheckTokens(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		issuer := newTokens(t)
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			config.EnableFaults, config.Verifier = true, issuer.verifier()
		}})
		c.OpenSession(session)
		revoke := func(ctx context.Context, subject string) error {
			// Before is rounded up to the next millisecond, so that it covers the tokens that were issued just now.
			entry := cluster.Entry{Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{
				Subject: subject, Before: time.Now().UTC().Add(time.Millisecond).Truncate(time.Millisecond), By: "operator/mallory",
			}}
			_, err := c.Replica(c.WaitLeader()).Propose(ctx, cluster.AppendEntry(nil, &entry))
			return err
		}
		calls := map[string]func(context.Context) error{
			"Transfer": func(ctx context.Context) error { return c.Replica(c.WaitLeader()).Transfer(ctx, "") },
			"Replace":  func(ctx context.Context) error { return c.Replica(c.WaitLeader()).Replace(ctx, "n9") },
			"Inject":   func(ctx context.Context) error { return c.Replica("n1").Inject(ctx, cluster.Fault{}) },
			"Backup": func(ctx context.Context) error {
				return c.Replica("n1").Backup(ctx, 0, func(cluster.BackupPart) error { return nil })
			},
			"Entries": func(ctx context.Context) error {
				_, err := c.Replica("n1").Entries(ctx, cluster.EntriesRequest{Last: 1})
				return err
			},
			"revocation": func(ctx context.Context) error { return revoke(ctx, "auditor/nobody") },
		}
		customer, _ := dems.ParseUserID("MTLC0001")
		for name, call := range calls {
			for who, ctx := range map[string]context.Context{
				"nobody": t.Context(), "a forger": access.WithBearer(t.Context(), "x.y.z"), "a customer": issuer.as(access.UserIdentity(customer)),
				"an auditor": issuer.as(access.Identity{Role: access.Auditor, Name: "backup"}),
			} {
				want := cluster.Unauthenticated
				if who == "a customer" || who == "an auditor" { // the token is valid, but its role is not sufficient
					want = cluster.BadRequest
				}
				isAllowed := (name == "Backup" || name == "Entries") && who == "an auditor"
				if err := call(ctx); (err == nil) != isAllowed || err != nil && kind(t, err) != want {
					t.Errorf("%s by %s: %v", name, who, err)
				}
			}
			// Replace gets past the check of the token, and then fails because there is no node n9.
			if err := call(issuer.as(operator("alice"))); err != nil && !strings.Contains(err.Error(), "n9 has never been a member") {
				t.Errorf("%s by an operator: %v", name, err)
			}
		}
		bob := issuer.as(operator("bob"))
		if err := calls["Inject"](bob); err != nil {
			t.Error(err)
		}
		if err := revoke(issuer.as(operator("alice")), "operator/bob"); err != nil {
			t.Fatal(err)
		}
		c.Eventually("bob's token is refused", func(context.Context) error {
			if err := calls["Inject"](bob); err == nil {
				return errors.New("it is accepted")
			}
			return nil
		})
	})
}

// TestIncidentsNameTheOperator has the operator alice replace a node through the front end fe1.
func TestIncidentsNameTheOperator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		issuer := newTokens(t)
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.Verifier = issuer.verifier() }})
		leader := c.WaitLeader()
		victim := others(c, leader)[0]
		c.Eventually("the replacement begins", func(context.Context) error {
			return c.Replica(c.WaitLeader()).Replace(issuer.as(operator("alice")), victim)
		})
		c.Eventually("it is recorded", func(context.Context) error {
			for _, incident := range incidents(c, victim, leader) {
				if incident.By == "alice via fe1" {
					return nil
				}
			}
			return errors.New("alice is not named")
		})
		waitIncarnation(t, c, victim, 2)
	})
}

// TestRevokedFrontEndIsDisconnected revokes a front end while it is connected.
func TestRevokedFrontEndIsDisconnected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1})
		revocation := cluster.Entry{Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{
			Subject: "frontend/fe1", Before: time.Now().UTC().Add(time.Minute).Truncate(time.Millisecond),
		}}
		if _, err := c.Node("n1").Propose(t.Context(), cluster.AppendEntry(nil, &revocation)); err != nil {
			t.Fatal(err)
		}
		c.Eventually("the connection ends", func(ctx context.Context) error {
			if _, err := c.Replica("n1").Status(ctx); err == nil {
				return errors.New("it answers")
			}
			return nil
		})
		if _, err := c.Replica("n1").Status(t.Context()); err == nil || !strings.Contains(err.Error(), "has been revoked") {
			t.Errorf("%v", err)
		}
	})
}

// TestStatusNamesShortResource has a node be short of one resource after the other.
func TestStatusNamesShortResource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		short := make(chan string, 1) // holds the current value, which the test and the node share
		c := testcluster.Start(t, testcluster.Config{Nodes: 1, Change: func(config *node.Config) {
			config.ShortOf = func() string {
				now := <-short
				short <- now
				return now
			}
			short <- "disk"
		}})
		for _, want := range []string{"disk", "memory", ""} {
			<-short
			short <- want
			c.Eventually("the status names "+cmp.Or(want, "nothing"), func(context.Context) error {
				if got := c.Status("n1").Short; got != want {
					return errors.New("it is short of " + got)
				}
				return nil
			})
		}
	})
}

// TestTokensWhileClocksAreInDoubt has two nodes of three whose clocks differ. Neither can tell which is right.
func TestTokensWhileClocksAreInDoubt(t *testing.T) {
	t.Parallel()
	for name, skew := range map[string]time.Duration{"slow": -8 * time.Minute, "fast": 30 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				issuer := newTokens(t)
				expired := issuer.as(operator("bob"))
				time.Sleep(2 * time.Hour) // tokens are valid for one hour

				var skewOfN2 atomic.Int64
				c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
					config.EnableFaults, config.Verifier = true, issuer.verifier()
					if config.ID == "n2" {
						config.Now = func() time.Time { return time.Now().Add(time.Duration(skewOfN2.Load())) }
					}
				}})
				c.OpenSession(session)
				c.StopNode("n3")
				skewOfN2.Store(int64(skew))
				time.Sleep(5 * time.Second) // the nodes compare their clocks meanwhile

				// A node in doubt also accepts a token that is valid by the later clock. That helps n2 only if it is
				// slow: by a fast clock, even the new token has expired.
				checked := []cluster.NodeID{"n1"}
				if skew < 0 {
					checked = append(checked, "n2")
				}
				for _, id := range checked {
					if err := c.Replica(id).Inject(issuer.as(operator("alice")), cluster.Fault{}); err != nil {
						t.Errorf("%s refuses a new token: %v", id, err)
					}
					if err := c.Replica(id).Inject(expired, cluster.Fault{}); err == nil || !strings.Contains(err.Error(), "expired") {
						t.Errorf("an expired token at %s: %v", id, err)
					}
				}
			})
		})
	}
}
