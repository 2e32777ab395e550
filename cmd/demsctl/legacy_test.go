package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"dems/cmd/internal/cli"
	"dems/drill/history"
	"dems/drill/linearizability"
	"dems/internal/program/commandline"
)

func emptyEnvironment(string) string { return "" }

// keptHistories returns the history of a drill of 0efb4f2, as it was kept and as a drill keeps it today.
func keptHistories(t testing.TB) (old, current string) {
	t.Helper()
	fixtures, err := zip.OpenReader("../../internal/stored/legacy/testdata/fixtures.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer fixtures.Close()

	data, err := fs.ReadFile(fixtures, "saved/history.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	operations, err := history.Read(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}

	var written strings.Builder
	if err := history.Write(&written, operations); err != nil {
		t.Fatal(err)
	}
	again, err := history.Read(strings.NewReader(written.String()))
	if err != nil || !reflect.DeepEqual(again, operations) {
		t.Fatalf("the history is not read as it was written: %v", err)
	}
	return string(data), written.String()
}

func TestDrillCheck(t *testing.T) {
	check := func(text string, status int, want string, flags ...string) {
		t.Helper()
		dir := t.TempDir()
		file := filepath.Join(dir, "history.jsonl")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		for _, path := range []string{file, dir} {
			arguments := append([]string{"drill", "check", path}, flags...)
			wantText(t, wantRun(t, emptyEnvironment, "", status, arguments...), want)
		}
	}

	old, current := keptHistories(t)
	for _, text := range []string{old, current} {
		check(text, cli.ExitDone, "Passed")
		check(text, cli.ExitDone, `"notLinearizable":0`, "-o", "json")
		check(strings.Replace(text, `"created"`, `"updated"`, 1), cli.ExitRefused, "Not passed: wrong answers")
		check(strings.Replace(text, `"answered"`, `"lost"`, 1), cli.ExitUsage, `the outcome "lost"`)
		check(strings.Replace(text, `"number":2,`, `"number":1,`, 1), cli.ExitUsage, "number 1 after 1")
		check(text[:len(text)-9], cli.ExitUsage, "can read: line ")
	}
	check(old[:strings.LastIndex(old, `{"number"`)], cli.ExitUsage, "line 1 announces")
	check("", cli.ExitUsage, "it is empty")
}

// FuzzKeptHistory shows that whatever is read can be checked.
func FuzzKeptHistory(f *testing.F) {
	old, current := keptHistories(f)
	for _, line := range strings.Split(old, "\n")[1:60] {
		f.Add(`{"format":"dems-history","version":1,"operations":1}` + "\n" + line)
	}
	f.Add(strings.Join(strings.Split(current, "\n")[:5], "\n"))
	for _, op := range []string{"listBookings", "swapEvent", "removeEvent", "cancelEvent", "getBookingSchedule"} {
		f.Add(`{"number":1,"client":9000000000000,"command":{"op":"` + op + `"},"outcome":"answered"}`)
	}

	f.Fuzz(func(t *testing.T, text string) {
		operations, err := history.Read(strings.NewReader(text))
		if err != nil {
			return
		}

		found := linearizability.Check(t.Context(), operations, linearizability.Options{Timeout: time.Second})
		if found.Operations != len(operations) {
			t.Errorf("%d of %d operations were checked", found.Operations, len(operations))
		}
	})
}

func TestVersionAsJSON(t *testing.T) {
	got := wantRun(t, emptyEnvironment, "", cli.ExitDone, "version", "-o", "json")
	wantText(t, got, `{"version":"`+commandline.Version(version)+`","revision":"`)
	wantText(t, got, `","go":"`+runtime.Version()+`"}`)
}
