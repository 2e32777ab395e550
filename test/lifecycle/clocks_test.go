package lifecycle

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/node"
	"dems/test/faultnet"
)

// trimByREST trims the history as a client does.
func (s *scenario) trimByREST(before time.Time) (trimmed client.Trimmed) {
	s.t.Helper()
	body := strings.NewReader(`{"before":"` + before.Format(time.RFC3339Nano) + `"}`)
	request := httptest.NewRequest(http.MethodPost, "http://localhost/v1/history/trim", body)
	request.Header.Set("Content-Type", "application/json")

	answer := httptest.NewRecorder()
	rest.NewHandler(s.core, rest.Config{}).ServeHTTP(answer, request)
	if answer.Code != http.StatusOK {
		s.t.Fatalf("trim: %d %s", answer.Code, answer.Body)
	}
	s.must(json.Unmarshal(answer.Body.Bytes(), &trimmed))
	return trimmed
}

// A trim deletes whole segments, oldest first, and stops at the first one with a later timestamp. A record from a year
// ahead therefore blocks every trim except "--before now", which deletes everything. A time up to 10 s ago counts as
// now. See node/internal/changes/trim.go.
func TestTrimAfterClocksWereAYearAhead(t *testing.T) {
	var years atomic.Int64
	now := func() time.Time { return time.Now().AddDate(int(years.Load()), 0, 0) }

	runWithNodes(t, 3, func(config *node.Config) { config.Now = now }, func(s *scenario) {
		years.Store(1)
		time.Sleep(5 * time.Second) // the nodes compare their clocks again
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 9_000, Time: now()})
		years.Store(0)
		time.Sleep(5 * time.Second) // the nodes compare their clocks again

		s.book(s.core)
		time.Sleep(20 * time.Second)
		between := time.Now()
		s.book(s.core)
		time.Sleep(time.Second)

		// Both trims have to keep the second booking, so both stop at the misdated record. The first one deletes the
		// segment before it, whose only record created the event. That leaves nothing for the second.
		for i, before := range []time.Time{between.Add(-15 * time.Second), between} {
			trimmed, wantRecords := s.trimByREST(before), []uint64{1, 0}[i]
			if trimmed.Records != wantRecords || !strings.Contains(trimmed.Stopped, "--before now") {
				s.t.Errorf("trim before %v: %+v", before, trimmed)
			}
		}

		// This time counts as now, so the misdated record and both bookings are deleted.
		asked := time.Now()
		time.Sleep(time.Second)
		if trimmed := s.trimByREST(asked); trimmed.Records != 3 || !trimmed.Oldest.IsZero() || trimmed.Stopped != "" {
			s.t.Errorf("trim before now: %+v", trimmed)
		}

		// Later history is kept and trimmed by its own times.
		s.book(s.core)
		if trimmed := s.trimByREST(asked); trimmed.Records != 0 || trimmed.Stopped != "" {
			s.t.Errorf("the same trim again: %+v", trimmed)
		}
		time.Sleep(20 * time.Second)
		if trimmed := s.trimByREST(time.Now().Add(-15 * time.Second)); trimmed.Records != 1 {
			s.t.Errorf("a later trim: %+v", trimmed)
		}
		s.WaitEqual()
	})
}

// The leader and a follower give verdicts on the third node, just after the clock of one of them has jumped. The
// follower is far from the third node, so its verdict comes second. The leader rejects an entry that is over 5 minutes
// ahead, and a verdict counts for only a minute, so the first two verdicts don't convict. The repeated ones must.
func TestConvictionWhileAJudgesClockJumps(t *testing.T) {
	for name, c := range map[string]struct {
		ofLeader bool // otherwise the follower's clock jumps
		jump     time.Duration
	}{
		"the follower's verdict is refused":       {jump: 12 * time.Minute},
		"the follower's outdates the leader's":    {jump: 3 * time.Minute},
		"the leader's is outdated from the start": {ofLeader: true, jump: -3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			skews := map[cluster.NodeID]*atomic.Int64{"n1": {}, "n2": {}, "n3": {}}
			clock := func(config *node.Config) {
				skew := skews[config.ID]
				config.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
			}

			runWithNodes(t, 3, clock, func(s *scenario) {
				time.Sleep(time.Minute) // the newest timestamp in the log is then a minute old
				leader := s.WaitLeader()
				followers := slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return id == leader })
				judge, wrong := followers[0], followers[1]
				s.Network.SetLink(s.Address(wrong), s.Address(judge), faultnet.Link{Delay: 100 * time.Millisecond})
				jumping := judge
				if c.ofLeader {
					jumping = leader
				}

				// The warning about a first jump reveals when the node compares clocks. The real jump follows
				// immediately, and goes unnoticed until the next comparison, a second later.
				skews[jumping].Store(int64(-time.Minute))
				s.Eventually("the clocks are compared", func(context.Context) error {
					if !strings.Contains(s.logged(), "clock differs from the majority's") {
						return errors.New("no warning")
					}
					return nil
				})

				defer s.keepBooking()()
				began := time.Now()
				skews[jumping].Add(int64(c.jump))
				s.corruptAndAwaitReplacement(wrong)

				// Verdicts are repeated after five seconds. If the first ones convict, the clock has had no effect.
				if took := time.Since(began); took < 5*time.Second || took > 15*time.Second {
					s.t.Errorf("the wrong node is replaced after %v, want 5 to 15 s", took)
				}
			})
		})
	}
}
