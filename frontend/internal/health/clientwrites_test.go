package health

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

func TestClientWrites(t *testing.T) {
	unavailable := &dems.Error{Code: dems.Unavailable}
	answer := func(customer string, result dems.Result) func(w *ClientWrites) {
		id, ok := dems.ParseUserID(customer)
		if !ok {
			t.Fatal(customer)
		}
		return func(w *ClientWrites) { w.Begin().Answered(&dems.Command{Customer: id}, &result) }
	}
	steps := map[rune]func(w *ClientWrites){
		'a': answer("TORC:ann", dems.Result{Code: dems.CommandFailed}),
		'b': answer("TORC:bob", dems.Result{Code: dems.CommandFailed}),
		'2': answer("TORC:eve", dems.Result{}),
		'p': answer("TORC:eve", dems.Result{Replayed: true}),
		'4': answer("TORC:eve", dems.Result{Code: dems.EventFull}),
		'h': answer("TORC:bob", dems.Result{Code: dems.RateLimited}),
		's': func(w *ClientWrites) { w.Begin().Failed(unavailable) },
		'.': func(*ClientWrites) { time.Sleep(failureMemory) },
		',': func(*ClientWrites) { time.Sleep(busyMemory) },
		'n': func(w *ClientWrites) { w.Begin().Failed(&dems.Error{Code: dems.NoMajority}) },
		't': func(w *ClientWrites) {
			defer w.Begin().Failed(unavailable)
			time.Sleep(leastWait)
		},
		'r': func(w *ClientWrites) {
			defer w.Begin().Failed(unavailable)
			time.Sleep(leastWait)
			w.Begin().Answered(&dems.Command{}, &dems.Result{})
		},
	}
	for name, test := range map[string]struct {
		steps string
		want  bool
	}{
		"one bug":                          {"b", false},
		"a bug in every write":             {"ab", true},
		"a bug between rejections":         {"a4b4", true},
		"a bug between replays":            {"apbp", true},
		"a bug in some writes":             {"ab2a", false},
		"one customer who keeps trying":    {"bb4bb", false},
		"another customer long ago":        {"a.b.bb", false},
		"idleness after bugs":              {"ab.", false},
		"its victims are held back":        {"abh", true},
		"timeouts":                         {"tt", true},
		"rare writes that all fail":        {"t.t", true},
		"idleness after failures":          {"tt.", false},
		"a rejection by the rules":         {"tt4,", false},
		"failures around a rejection":      {"t4,t", false},
		"timeouts soon after a success":    {"2tt", false},
		"no success since those timeouts":  {"2tt,", true},
		"no majority soon after a success": {"2nn", true},
		"load shedding":                    {"sss", false},
		"timeouts while other writes work": {"rrrt,", false},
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
