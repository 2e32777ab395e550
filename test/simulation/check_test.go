package simulation

import (
	"log/slog"
	"strings"
	"testing"

	"dems"
)

func TestOneFindingDoesNotHideAnother(t *testing.T) {
	h := newHistory(slog.New(slog.DiscardHandler))
	h.fail("a problem during the run")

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
