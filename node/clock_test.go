package node_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// TestLeaderWithWrongClock has a node with a wrong clock lead. It accepts batches with the right
// time, refuses batches that are far ahead of it, and gives its own entries the right time.
func TestLeaderWithWrongClock(t *testing.T) {
	t.Parallel()
	for name, wrong := range map[string]time.Duration{"slow": -10 * time.Minute, "fast": 30 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := newTokens(t)
				c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
					config.Verifier = k.verifier()
					if config.ID == "n2" {
						config.Now = func() time.Time { return time.Now().Add(wrong) }
					}
				}})
				waitSettled(c)
				c.OpenSession(session)
				operator := k.as(operator("alice"))
				c.Eventually("n2 leads", func(context.Context) error {
					if leader := c.WaitLeader(); leader != "n2" {
						return errors.Join(errors.New("another one leads"), c.Replica(leader).Transfer(operator, "n2"))
					}
					return nil
				})
				number := 0
				propose := func(ctx context.Context, stamp time.Time) error {
					number++
					command := addEvent("MTL", 5)
					command.Time = stamp.UTC().Truncate(time.Millisecond)
					_, err := c.Replica("n2").Propose(ctx, batch(number, command))
					return err
				}
				c.Eventually("a batch is applied", func(ctx context.Context) error { return propose(ctx, time.Now()) })
				c.Eventually("a batch an hour ahead is refused", func(ctx context.Context) error {
					if err := propose(ctx, time.Now().Add(time.Hour)); err == nil {
						return errors.New("it is applied")
					} else if kind(t, err) != cluster.BadRequest {
						return err
					}
					return nil
				})
				if err := c.Replica("n2").Replace(operator, "n3"); err != nil {
					t.Fatalf("a new token: %v", err)
				}
				c.Eventually("the conviction is recorded", func(context.Context) error {
					for _, incident := range incidents(c, "n3", "n2") {
						if incident.Kind == cluster.ConvictionIncident {
							if off := time.Since(incident.Time).Abs(); off > time.Minute {
								t.Errorf("it is %v off", off)
							}
							return nil
						}
					}
					return errors.New("there is none")
				})
				if result := outcome(t, c.Propose(batch(number+1, book("MTL", 1)))); result.Outcome != dems.Booked {
					t.Errorf("%+v", result)
				}
			})
		})
	}
}
