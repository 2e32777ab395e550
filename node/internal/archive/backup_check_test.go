package archive

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// While a backup's state is still being checked, one part is sent after each checkedPartPause, so that the receiver
// doesn't time out. The others follow immediately if the check passes, and never if it fails.
func TestPartsTrickleUntilTheCheckEnds(t *testing.T) {
	const parts = 10
	for _, test := range []struct {
		takes     time.Duration // how long the check runs
		result    error
		sentParts int
	}{
		{takes: time.Second, result: errors.New("oversold"), sentParts: 0},
		{takes: 2*checkedPartPause + time.Second, result: errors.New("oversold"), sentParts: 2},
		{takes: 2*checkedPartPause + time.Second, result: nil, sentParts: parts},
	} {
		synctest.Test(t, func(t *testing.T) {
			check := startCheck(slog.New(slog.DiscardHandler), func() error {
				time.Sleep(test.takes)
				return test.result
			})
			began, sentParts := time.Now(), 0
			to := partWriter{t.Context(), func(cluster.BackupPart) error { sentParts++; return nil }, check}

			var err error
			for i := 0; i < parts && err == nil; i++ {
				_, err = to.Write([]byte{1})
			}
			isRefused := err != nil && strings.Contains(err.Error(), "oversold")
			if sentParts != test.sentParts || isRefused != (test.result != nil) || time.Since(began) != test.takes {
				t.Errorf("%+v: %d parts in %v: %v", test, sentParts, time.Since(began), err)
			}
		})
	}
}
