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

func TestPartsTrickleUntilTheCheckEnds(t *testing.T) {
	const parts = 10
	for _, test := range []struct {
		takes  time.Duration
		result error
		sent   int
	}{
		{time.Second, errors.New("oversold"), 0},
		{2*checkedPartPause + time.Second, errors.New("oversold"), 2},
		{2*checkedPartPause + time.Second, nil, parts},
	} {
		synctest.Test(t, func(t *testing.T) {
			check := startCheck(slog.New(slog.DiscardHandler), func() error {
				time.Sleep(test.takes)
				return test.result
			})
			began, sent := time.Now(), 0
			to := partWriter{t.Context(), func(cluster.BackupPart) error { sent++; return nil }, check}

			var err error
			for i := 0; i < parts && err == nil; i++ {
				_, err = to.Write([]byte{1})
			}
			isRefused := err != nil && strings.Contains(err.Error(), "oversold")
			if sent != test.sent || isRefused != (test.result != nil) || time.Since(began) != test.takes {
				t.Errorf("%+v: %d parts in %v: %v", test, sent, time.Since(began), err)
			}
		})
	}
}
