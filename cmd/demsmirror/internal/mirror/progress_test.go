package mirror

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutageReportsItsFirstCausesImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		p := &progress{note: func(line string) { lines = append(lines, line) }}
		for _, cause := range []string{"lost", "refused", "refused", "read-only", "another", "lost"} {
			p.waiting(cause)
		}
		time.Sleep(reminderInterval)
		p.waiting("reminder")
		p.waiting("too soon")

		if want := []string{"lost", "refused", "read-only", "reminder"}; !slices.Equal(lines, want) {
			t.Errorf("the lines are %q, want %q", lines, want)
		}
	})
}
