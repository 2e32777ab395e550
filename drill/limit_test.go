package drill

import (
	"context"
	"errors"
	"slices"
	"testing"

	"dems"
	"dems/client"
	"dems/drill/history"
)

// fakeSettings are those of a cluster whose monthly limit is 7 at first.
type fakeSettings struct {
	set     []string // every limit that was asked for
	failure error    // of every change
	during  func()   // called during every change, if it is set
}

func (f *fakeSettings) Settings(context.Context) (*client.SettingsView, error) {
	return &client.SettingsView{Settings: dems.Settings{MonthlyLimit: new(7)}}, nil
}

func (f *fakeSettings) PutSettings(_ context.Context, settings dems.Settings) (*client.SettingsView, error) {
	f.set = append(f.set, history.JSON(settings.MonthlyLimit))
	if f.during != nil {
		f.during()
	}
	return &client.SettingsView{Settings: settings}, f.failure
}

// recordedLimits returns the monthly limits in a history.
func recordedLimits(recorder *history.Recorder) (limits []string) {
	for _, o := range recorder.Operations() {
		if o.Settings != nil {
			limits = append(limits, history.JSON(o.Settings.MonthlyLimit))
		}
	}
	return limits
}

func TestLimitChangesOnlyOnRequest(t *testing.T) {
	for name, test := range map[string]struct {
		changes       bool
		set, recorded []string
	}{
		"not allowed": {recorded: []string{"7"}},
		"allowed": {
			changes: true,
			set:     []string{"2", "0", "3", "1", "null", "7"}, recorded: []string{"7", "2", "0", "3", "1", "null"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			settings := new(fakeSettings)
			config := Config{Scenario: "leader-kill", Rounds: 5, ChangeLimit: test.changes}
			r, w := play(t, 3, config, func(_ *fakeCluster, d *drill) { d.settingsAPI = settings })

			expectPassed(t, r, 5)
			recorded := recordedLimits(w.recorder)
			if !slices.Equal(settings.set, test.set) || !slices.Equal(recorded, test.recorded) {
				t.Errorf("the limits %v were set, and %v recorded", settings.set, recorded)
			}
		})
	}
}

func TestElectionWhileTheLimitChanges(t *testing.T) {
	config := Config{Scenario: "leader-kill", Rounds: 1, ChangeLimit: true}
	r, _ := play(t, 3, config, func(w *fakeCluster, d *drill) {
		d.settingsAPI = &fakeSettings{during: func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.elect(w.node("n2"))
		}}
	})

	expectPassed(t, r, 1)
	if killed := r.Rounds[0].Node; killed != "n2" {
		t.Errorf("the drill killed %s, want the new leader n2", killed)
	}
}

func TestLimitThatIsNotPutBack(t *testing.T) {
	settings := &fakeSettings{failure: errors.New("no answer")}
	config := Config{Scenario: "leader-kill", Rounds: 1, ChangeLimit: true}
	r, _ := play(t, 3, config, func(_ *fakeCluster, d *drill) { d.settingsAPI = settings })

	expectBroken(t, r, `reset to {"monthlyLimit":7}`, notDone, unanswered)
}
