package gate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"dems/cluster"
	"dems/node/internal/faults"
)

// healingNetwork counts how often it was healed.
type healingNetwork struct {
	faults.Network
	healed int
}

func (w *healingNetwork) Heal() { w.healed++ }

// TestHeldCallsEndWithTheNode shows that calls held by a fault end with the node, even if the
// endpoint stays open.
func TestHeldCallsEndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := new(healingNetwork)
		const enabled = true
		mute := faults.New(enabled, nil, w)
		if _, err := mute.Inject(t.Context(), cluster.Fault{Kind: cluster.Mute}); err != nil {
			t.Fatal(err)
		}
		work, stop := context.WithCancel(t.Context())
		handler := (&Gate{Faults: mute}).Open(work)
		answers := make(chan error, 3)
		for _, procedure := range []string{"status", "replace", "votes"} {
			go func() { answers <- handler.Admit(t.Context(), procedure) }()
		}
		synctest.Wait()
		if len(answers) != 0 {
			t.Fatalf("a mute node answers: %v", <-answers)
		}
		stop()
		for range 3 {
			err := <-answers
			refused, ok := errors.AsType[*cluster.ReplicaError](err)
			if !ok || refused.Kind != cluster.NotApplied || !errors.Is(err, faults.ErrReleased) {
				t.Error(err)
			}
		}
		// A stopping node clears all of its faults, including those of the network.
		if synctest.Wait(); w.healed != 1 {
			t.Errorf("the network was healed %d times", w.healed)
		}
	})
}
