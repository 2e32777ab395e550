package health

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

func TestClientWrites(t *testing.T) {
	unavailable := &dems.Error{Code: dems.Unavailable}
	steps := map[rune]func(w *ClientWrites){
		'b': func(w *ClientWrites) { w.Begin().Answered(dems.CommandFailed) },
		'4': func(w *ClientWrites) { w.Begin().Answered(dems.EventFull) },
		'h': func(w *ClientWrites) { w.Begin().Answered(dems.RateLimited) },
		's': func(w *ClientWrites) { w.Begin().Failed(unavailable) },
		'.': func(*ClientWrites) { time.Sleep(failureMemory) },
		't': func(w *ClientWrites) {
			defer w.Begin().Failed(unavailable)
			time.Sleep(leastWait)
		},
		'r': func(w *ClientWrites) {
			defer w.Begin().Failed(unavailable)
			time.Sleep(leastWait)
			w.Begin().Answered(dems.OK)
		},
	}
	for name, test := range map[string]struct {
		steps string
		want  bool
	}{
		"one bug":                          {"b", false},
		"a bug in every write":             {"bb", true},
		"its victims are held back":        {"bbh", true},
		"timeouts":                         {"tt", true},
		"rare writes that all fail":        {"t.t", true},
		"idleness after failures":          {"tt.", false},
		"a rejection by the rules":         {"tt4", false},
		"failures around a rejection":      {"t4t", false},
		"load shedding":                    {"sss", false},
		"timeouts while other writes work": {"rrrt", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w ClientWrites
			for _, step := range test.steps {
				steps[step](&w)
			}
			if _, got := w.keepFailing(); got != test.want {
				t.Errorf("%s: writes keep failing is %t", name, got)
			}
		})
	}
}
