package simulation

import (
	"log/slog"
	"strings"
	"testing"

	"dems"
)

// The simulation's final check must report both a problem that was recorded during the run, and one that it finds
// itself.
func TestOneFindingDoesNotHideAnother(t *testing.T) {
	h := newHistory(slog.New(slog.DiscardHandler))
	h.fail("a problem during the run")

	// A response that claims to come from a log entry that no node has applied. The index is arbitrary.
	invented := answer{command: dems.Command{Op: dems.BookEvent}}
	invented.reply.Result.Sequence = 7
	h.answered(invented)

	err := h.check()
	for _, want := range []string{"a problem during the run", "which is not what the entry gave"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
