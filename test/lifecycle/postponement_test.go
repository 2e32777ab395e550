package lifecycle

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/internal/story"
)

// expectLocalClocks moves a show from winter to summer without any delay. Its sales still close at its start only if
// the state already has the offsets of Montreal.
func (s *scenario) expectLocalClocks() {
	s.t.Helper()
	put := func(details dems.Details) time.Time {
		key := dems.KeyOf("seminar", dems.EventID{City: manager.City, Name: "show"})
		reply, err := ask(s.core, dems.Command{Op: dems.AddEvent, By: manager, Event: key, Capacity: 5, Patch: dems.NewPatch(details)})
		if err != nil || reply.Result.Code != dems.OK {
			s.t.Fatalf("%+v: %v, %v", details, reply.Result.Code, err)
		}
		return reply.Result.Event.Body().Closes
	}

	winter, summer := time.Date(2031, 1, 10, 17, 0, 0, 0, time.UTC), time.Date(2031, 7, 4, 16, 0, 0, 0, time.UTC)
	put(dems.Details{Date: dems.Date{Year: 31, Month: 1, Day: 10}, StartTime: dems.NewTimeOfDay(12, 0), Closes: winter})
	if closes := put(dems.Details{Date: dems.Date{Year: 31, Month: 7, Day: 4}}); !closes.Equal(summer) {
		s.t.Errorf("sales close at %s, want %s", closes, summer)
	}
}

func TestFirstPostponementUsesLocalClocks(t *testing.T) {
	atTheFloor := func(config *node.Config) { config.Level = cluster.Floor }

	for name, nodes := range map[string]int{"a new server": 1, "a new cluster": 3} {
		t.Run(name, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				s := &scenario{t: t, Cluster: story.Start(t, nodes)}
				s.core = s.Core("fe1")
				s.expectLocalClocks()
			})
		})
	}
	t.Run("after a raise by hand", func(t *testing.T) {
		runWithNodes(t, 3, atTheFloor, func(s *scenario) {
			s.change(raiseTo(cluster.MaxLevel))
			s.expectLocalClocks()
		})
	})
	t.Run("in a default city that was just added", func(t *testing.T) {
		story.Run(t, func(t *testing.T) {
			s := &scenario{t: t, Cluster: story.Start(t, 3, func(config *node.Config) { config.Cities = dems.Cities{calgary} })}
			s.core = s.Core("fe1")
			s.change(cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: manager.City, Name: "Montreal"}})
			s.expectLocalClocks()
		})
	})
	t.Run("after the countdown", func(t *testing.T) {
		runWaiting(t, 3, nil, func(w *waiting) {
			time.Sleep(time.Until(w.began.Add(raiseDelay)))
			for began := time.Now(); len(w.raises()) == 0 && time.Since(began) < raiseSlack; {
				time.Sleep(10 * time.Millisecond)
			}
			w.expectLocalClocks()
		})
	})
}
