//go:build linux

package release

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"dems/client"
	"dems/internal/mail"
	"dems/test/internal/harness"
	"dems/test/testmail"
)

// TestVersionsTakeOverEachOthersMail replaces the sender during a mailing, alternately with this version and the last release.
// Each dies while the mail server has messages that it hasn't acknowledged.
func TestVersionsTakeOverEachOthersMail(t *testing.T) {

	const guests, perSender = 60, 25
	t.Parallel()
	old := lastReleased(t, "demsd")
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 1), NodeFlags: []string{"--level", fmt.Sprint(harness.LastRelease.Level)},
		Programs: map[string]string{"fe1": old},
	}
	g := newGuests(c)
	c.StartAll()
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: harness.StreamManager, Token: c.Tokens(), Timeout: harness.ReadyDeadline})
	harness.MustSucceed(t, err)
	defer api.Close()
	harness.AddEventWithGuests(t, api, "gala", guests)

	var allowed atomic.Int64
	g.server.SetRule(func(stage mail.Stage, _ string) error {
		if stage != mail.StageData {
			return nil
		}
		switch left := allowed.Add(-1); {
		case left == -1: // this message arrives without a reply, so a later sender must repeat it
			return testmail.ErrDrop
		case left < -1:
			return testmail.ErrStall
		}
		return nil
	})
	replaceSender := func(program string, messages int64) {
		harness.Eventually(t, harness.ReadyDeadline, "an unacknowledged message", func() error {
			if left := allowed.Load(); left >= 0 {
				return fmt.Errorf("%d more are accepted", left)
			}
			return nil
		})
		c.Kill("fe1")
		allowed.Store(messages)
		c.Programs["fe1"] = program
		c.Start("fe1")
		c.WaitHealthy(harness.ReadyDeadline)
	}

	allowed.Store(perSender)
	manage(&c.Cluster, harness.Demsctl(), "mail write seminar/TOR:gala --yes --subject First --text Hello")
	replaceSender(harness.Demsd(), guests) // more than the remaining letters, so it also stores the cancellations
	manage(&c.Cluster, harness.Demsctl(), "event remove seminar/TOR:gala --bookings cancel --yes")
	replaceSender(old, perSender)
	replaceSender(harness.Demsd(), 4*guests)
	g.awaitOutbox(&c.Cluster, outbox{})

	idOf, repeats := map[string]string{}, 0
	for _, m := range g.server.Messages() {
		subject, _, _ := strings.Cut(m.Subject, ":")
		if id, isRepeat := idOf[m.To+subject]; isRepeat {
			repeats++
			if id != m.ID {
				t.Errorf("%s got %q as %s, and again as %s", m.To, subject, id, m.ID)
			}
		}
		idOf[m.To+subject] = m.ID
	}
	if len(idOf) != 2*guests || repeats < 3 { // at least the unacknowledged message of each sender
		t.Errorf("got %d different messages and %d repeats, want a letter and a cancellation for each of %d guests", len(idOf), repeats, guests)
	}
}
