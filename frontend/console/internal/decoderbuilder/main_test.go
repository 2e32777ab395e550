package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/frontend/internal/assets"
)

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// served returns the QR decoder's file with extension ("wasm" or "js"), as front ends serve it. namesFile tells the
// console the names of these files.
func served(t *testing.T, extension string) []byte {
	t.Helper()
	name := regexp.MustCompile(`decoder-\w+\.` + extension).Find(readFile(t, namesFile))
	file, found := assets.Find("bundle/" + string(name))
	if !found {
		t.Fatalf("the console requests %q, which front ends don't have; run make decoder", name)
	}
	return file.Plain()
}

// TestDecoderIsFresh compares the sources with those that the committed decoder was made from. It compiles nothing, and
// takes the version of Go from the record, so it passes with any other version.
func TestDecoderIsFresh(t *testing.T) {
	t.Chdir("../../../..") // the paths are relative to the module's root
	readFile(t, "go.mod")  // go test would otherwise reuse this test's result after a module has been upgraded

	program, worker := served(t, "wasm"), readFile(t, workerSource)
	if !bytes.Equal(served(t, "js"), worker) || !bytes.Equal(readFile(t, namesFile), names(worker, program)) {
		t.Errorf("the served files differ from %s or %s; run make decoder", workerSource, namesFile)
	}

	record := string(readFile(t, recordFile)) // lists what the decoder was built from; its first line is "compiler VERSION"
	goVersion, _, _ := strings.Cut(strings.TrimPrefix(record, "compiler "), "\n")
	if !strings.Contains(goVersion, "go1.") || !bytes.Contains(program, []byte(goVersion)) {
		t.Errorf("the decoder was not compiled by %q, as its record says; run make decoder", goVersion)
	}

	current, err := describe(goVersion, program)
	if err != nil {
		t.Fatal(err)
	}
	if difference := cmp.Diff(strings.Split(record, "\n"), strings.Split(current, "\n")); difference != "" {
		t.Errorf("the sources have changed since the decoder was compiled; run make decoder (-recorded +current):\n%s", difference)
	}
}
