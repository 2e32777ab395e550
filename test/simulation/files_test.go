package simulation

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

// TestRotationWaitsForTheMove rotates the city logs of a cluster at level 2, while one node looks as
// it does between the raise and the move of its records.
func TestRotationWaitsForTheMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options := Options{Nodes: 3}
		for (&simulation{options: options}).course() != foundedHigh {
			options.Seed++
		}
		s := newSimulation(t, options, slog.DiscardHandler)
		s.found()
		if err := s.awaitHealth(t.Context(), startTimeout); err != nil {
			t.Fatal(err)
		}
		if err := s.probe(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.WaitEqual()

		city := testEvent(0).ID.City
		unmoved, rendered := s.CityLogPath("n1", city), s.CityLogPath("n2", city)
		if err := os.WriteFile(strings.TrimSuffix(unmoved, ".log")+".index", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		(&office{simulation: s}).rotateLogs(s.random)

		if records, _ := os.ReadFile(unmoved); len(records) == 0 {
			t.Error("records of level 1 were rotated away")
		}
		if records, _ := os.ReadFile(rendered); len(records) > 0 {
			t.Error("a rendered log was not rotated")
		}
		for _, id := range s.running() {
			s.stop(id, true)
		}
	})
}
