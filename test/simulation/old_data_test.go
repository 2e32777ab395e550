package simulation

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"dems/cluster"
)

// The default seeds don't have every old level, so this plays the beginning of a run for each.
func TestRaiseUnderFaults(t *testing.T) {
	for seed := range uint64(*many) * uint64(cluster.Floor-cluster.Level1) {
		level := cluster.Level1 + cluster.Level(seed%uint64(cluster.Floor-cluster.Level1))
		t.Run(fmt.Sprintf("level %d, seed %d", level, seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				awaitSeason(seed)
				trace, handler := newTrace(slog.LevelInfo)
				s := newSimulation(t, Options{Seed: seed}, handler)

				err := s.raiseOldData(t.Context(), level)
				if err == nil {
					err = s.probe(t.Context())
				}
				if err = errors.Join(s.history.check(), err); err != nil {
					t.Errorf("%s\n%v", trace, err)
				}
				for _, id := range s.running() {
					s.kill(id)
				}
			})
		})
	}
}
