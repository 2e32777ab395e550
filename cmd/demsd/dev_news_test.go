package main

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

func TestDevShowsNews(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		synctest.Test(t, func(t *testing.T) {
			terminal := &bytes.Buffer{}
			d := &dev{dataDir: t.TempDir(), stderr: terminal}
			nodes := []cluster.NodeID{"n1", "n2"}

			var logs []*slog.Logger
			for _, id := range nodes {
				if err := os.Mkdir(d.nodeDir(id), 0o700); err != nil {
					t.Fatal(err)
				}
				file, err := os.Create(d.nodeDir(id) + "/log")
				if err != nil {
					t.Fatal(err)
				}
				defer file.Close()

				handler := slog.Handler(slog.NewTextHandler(file, nil))
				if format == "json" {
					handler = newJSONLog(file, nil)
				}
				logs = append(logs, slog.New(handler))
			}

			logs[0].Info("from an earlier run", "topic", "election")
			n := newNews(d, nodes)
			for _, log := range logs {
				log.Info("routine")
				log.Warn("first", "topic", "conviction", "of", "n3.1")
				time.Sleep(time.Millisecond)
			}
			n.poll()
			logs[1].Warn("second", "topic", "conviction", "of", "n3.2")
			time.Sleep(time.Millisecond)
			logs[0].Info("third", "topic", "election")
			n.poll()
			n.poll()

			lines := strings.Split(strings.TrimSpace(terminal.String()), "\n")
			want := [][2]string{{"first", "n1"}, {"second", "n2"}, {"third", "n1"}}
			if len(lines) != len(want) {
				t.Fatalf("%s: the terminal shows\n%s\nwant %v", format, terminal, want)
			}
			for i, line := range lines {
				_, process, _ := strings.Cut(line, "process")
				if !strings.Contains(line, want[i][0]) || !strings.Contains(process, want[i][1]) {
					t.Errorf("%s: line %d is %s, want %v", format, i+1, line, want[i])
				}
			}
		})
	}
}
