package refusals

import (
	"testing"

	"dems/quorum"
)

// Two passing faults in one batch must not make a sole voter refuse a command.
func TestOnlyFailuresOfOneCommandAddUp(t *testing.T) {
	var agreement Agreement
	var trial quorum.Trial
	for _, step := range []struct{ position, failures int }{{0, 1}, {3, 1}, {3, 2}} {
		if agreement.Failed(&trial, step.position); trial.Failures != step.failures {
			t.Errorf("%+v: %d failures", step, trial.Failures)
		}
	}
}
