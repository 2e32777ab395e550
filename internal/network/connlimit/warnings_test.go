package connlimit

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachWarningIsLoggedOncePerPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		warnings := Warnings{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		for range 3 {
			warnings.Log(time.Hour, "rare")
			warnings.Log(time.Minute, "frequent")
			time.Sleep(30 * time.Minute)
		}

		for text, want := range map[string]int{"msg=rare": 2, "msg=rare unlogged=1": 1, "msg=frequent": 3} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("%d lines have %s, want %d:\n%s", got, text, want, &log)
			}
		}
	})
}
