package simulation

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

// This tests the simulation's own log rotation. At level 1, a city log is replicated data with an .index file beside
// it, and must not be rotated. A node moves both away shortly after the raise, so rotateLogs has to skip a log that
// still has an index.
func TestRotationWaitsForTheMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, Options{Seed: plainSeed, Nodes: 3}, slog.DiscardHandler)
		s.found() // bootstraps the cluster
		if err := s.awaitHealth(t.Context(), startTimeout); err != nil {
			t.Fatal(err)
		}
		if err := s.probe(t.Context()); err != nil { // writes records to the city log
			t.Fatal(err)
		}
		s.WaitEqual()

		city := testEvent(0).ID.City
		withIndex, withoutIndex := s.CityLogPath("n1", city), s.CityLogPath("n2", city)
		if err := os.WriteFile(strings.TrimSuffix(withIndex, ".log")+".index", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		(&office{simulation: s}).rotateLogs(s.random)

		if records, _ := os.ReadFile(withIndex); len(records) == 0 {
			t.Error("records of level 1 were rotated away")
		}
		if records, _ := os.ReadFile(withoutIndex); len(records) > 0 {
			t.Error("a rendered log was not rotated")
		}
		for _, id := range s.running() {
			s.kill(id)
		}
	})
}
