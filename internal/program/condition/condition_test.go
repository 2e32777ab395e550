package condition

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// lines collects a log without its times.
type lines []string

func (l *lines) Write(line []byte) (int, error) {
	_, rest, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
	*l = append(*l, rest)
	return len(line), nil
}

func (l *lines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *lines) want(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(*l, want) {
		t.Errorf("the log is\n%s\nwant\n%s", strings.Join(*l, "\n"), strings.Join(want, "\n"))
	}
}

// observe reports the state of c once a second.
func observe(c *Condition, log *lines, holds bool, seconds int) {
	for range seconds {
		if holds {
			c.Report(log.logger(), slog.LevelError, "bad", "key", 1)
		} else {
			c.Clear(log.logger(), "good")
		}
		time.Sleep(time.Second)
	}
}

func TestLastingCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Condition
		var log lines
		observe(&c, &log, false, 5)
		observe(&c, &log, true, 150)
		observe(&c, &log, false, 300)

		log.want(t, "level=ERROR msg=bad key=1", "level=ERROR msg=bad key=1 duration=1m0s",
			"level=ERROR msg=bad key=1 duration=2m0s", "level=INFO msg=good duration=2m30s")
	})
}

func TestGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Condition{Grace: 5 * time.Second}
		var log lines
		observe(&c, &log, true, 4)
		observe(&c, &log, false, 300)
		observe(&c, &log, true, 8)
		observe(&c, &log, false, 1)

		log.want(t, "level=ERROR msg=bad key=1 duration=5s", "level=INFO msg=good duration=8s")
	})
}

func TestFlapping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Condition
		var log lines
		for range 50 {
			observe(&c, &log, true, 1)
			observe(&c, &log, false, 1)
		}
		observe(&c, &log, false, 600)

		bad, good := "level=ERROR msg=bad key=1", "level=INFO msg=good duration=1s"
		log.want(t, bad, good, bad, good, bad, good, bad+" unlogged=27", good, good+" unlogged=19")
	})
}

func TestLastingConditionAfterFlapping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Condition
		var log lines
		for range burst {
			observe(&c, &log, true, 1)
			observe(&c, &log, false, 1)
		}
		log = nil
		observe(&c, &log, true, 70)
		observe(&c, &log, false, 1)

		log.want(t, "level=ERROR msg=bad key=1 duration=54s", "level=INFO msg=good duration=1m10s")
	})
}

func TestOccur(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Condition
		var log lines
		for range 61 {
			c.Occur(log.logger(), slog.LevelWarn, "again")
			time.Sleep(time.Second)
		}

		log.want(t, "level=WARN msg=again", "level=WARN msg=again unlogged=59")
	})
}

func TestSetIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set Set[int]
		var log lines
		for subject := range 10 * maxSubjects {
			set.Of(subject).Occur(log.logger(), slog.LevelWarn, "again")
			set.Of(subject).Occur(log.logger(), slog.LevelWarn, "again")
		}
		if len(log) != maxSubjects+1 {
			t.Errorf("%d lines, want %d", len(log), maxSubjects+1)
		}

		time.Sleep(burst * Interval)
		if set.Of(-1) == set.Of(-2) {
			t.Error("new subjects share a condition, although the old ones are stale")
		}
	})
}
