package citylog

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

// When a cluster leaves feature level 1, each city log and its index move from Config.Dir to Config.Archive.
// TestCrashWhileMoving opens the logs after each step of that move, without a peer to fetch records from.
func TestCrashWhileMoving(t *testing.T) {
	for name, moved := range map[string][]string{
		"before": nil, "between": {"MTL.log"}, "after": {"MTL.log", "MTL.index"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { crashWhileMoving(t, moved) })
		})
	}
}

func crashWhileMoving(t *testing.T, moved []string) {
	s := newState(20)
	config := Config{
		Dir: t.TempDir(), Archive: t.TempDir(), Cities: cities, State: s.at(0), Logger: slog.New(slog.DiscardHandler),
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(use func(*Logs)) {
		logs, err := Open(config)
		must(err)

		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- logs.Run(ctx) }()
		use(logs)
		stop()
		must(<-ended)
	}

	run(func(logs *Logs) { logs.Append(s.at(20).records(0, 20)) })
	for _, name := range moved {
		must(os.Rename(filepath.Join(config.Dir, name), filepath.Join(config.Archive, name)))
	}

	config.Archived = true
	expectWhole := func(logs *Logs) {
		must(logs.Sync(t.Context(), s))
		page, err := logs.Page(mtl, 0, 20, MaxPageBytes)
		if err != nil || !bytes.Equal(page.Records, bytes.Join(s.lines, nil)) || !logs.Moved() {
			t.Errorf("%d records: %v", page.Total, err)
		}
	}
	run(expectWhole)
	if left, err := os.ReadDir(config.Dir); err != nil || len(left) > 0 {
		t.Fatalf("left behind: %v, %v", left, err)
	}

	// The file name can now be used for a log that is generated from the history.
	rendered := filepath.Join(config.Dir, "MTL.log")
	must(os.WriteFile(rendered, s.lines[19], 0o600))
	run(expectWhole)
	if _, err := os.Stat(rendered); errors.Is(err, os.ErrNotExist) {
		t.Error("the rendered log was moved")
	}
}
