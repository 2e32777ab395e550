//go:build linux

package release

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// promisesFile lists what users of a release may rely on, such as its flags, routes and metrics, one on each line.
const promisesFile = "promises.txt.gz"

// builtPromises builds a release, and asks its binaries for what they offer.
func builtPromises(t *testing.T, r release.Release) promises {
	return interfaceOf(t, harness.SharedSource(t, r), harness.ReleasedPrograms(t, r), r.Level)
}

// freezePromises writes the promisesFile of the release with that commit.
func freezePromises(t *testing.T, commit string) {
	at := slices.IndexFunc(release.All, func(r release.Release) bool { return r.Commit == commit })
	if at < 0 {
		t.Fatalf("%s has no row in test/internal/release", commit)
	}
	lines := slices.Sorted(maps.Keys(builtPromises(t, release.All[at])))

	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := io.WriteString(writer, strings.Join(lines, "\n")+"\n")
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, writer.Close())
	harness.MustSucceed(t, os.WriteFile(harness.ReleasedFile(release.All[at], promisesFile), compressed.Bytes(), 0o644))
}

// frozenPromises reads the promisesFile of r.
func frozenPromises(t *testing.T, r release.Release) promises {
	compressed, err := os.ReadFile(harness.ReleasedFile(r, promisesFile))
	if err != nil {
		t.Fatalf("%v; run test/frozen/regenerate.sh %s", err, r.Commit)
	}
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	harness.MustSucceed(t, err)
	text, err := io.ReadAll(reader)
	harness.MustSucceed(t, err)

	frozen := promises{}
	for line := range strings.Lines(string(text)) {
		frozen[strings.TrimSuffix(line, "\n")] = true
	}
	return frozen
}

// apidiffTool is not in go.mod, where it would raise the versions of libraries that ship.
const apidiffTool = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"

// releasedGoNames is goNamesOf for a release.
func releasedGoNames(t *testing.T, apidiff string, r release.Release) string {
	dir := cachedDir(t, r, []string{"interface_frozen_test.go"}, func(dir string) {
		harness.RunTool(t, dir, "cp", goNamesOf(t, apidiff, declarationsOf(t, r)), "exported")
	})
	return filepath.Join(dir, "exported")
}

// goNamesOf returns a file in which apidiff describes the packages in the directory source. It is a zip archive with an
// entry for each package. The internal ones are removed, because every comparison would decode them, only to ignore them.
func goNamesOf(t *testing.T, apidiff, source string) string {
	path := filepath.Join(t.TempDir(), "exported")
	harness.RunTool(t, source, "env", "GOGC=300", apidiff, "-m", "-w", path, "dems")
	all, err := zip.OpenReader(path)
	harness.MustSucceed(t, err)
	defer all.Close()

	var public bytes.Buffer
	writer := zip.NewWriter(&public)
	for _, entry := range all.File {
		if !strings.Contains(entry.Name, "/internal/") {
			harness.MustSucceed(t, writer.Copy(entry))
		}
	}
	harness.MustSucceed(t, writer.Close())
	harness.MustSucceed(t, os.WriteFile(path, public.Bytes(), 0o644))
	return path
}

// declarationsOf returns a directory with the source of a release, in which every function begins with a panic. apidiff
// compiles the packages that it reads, but needs only their declarations. The compiler generates no code for what follows
// a panic, which saves most of its time. Deleting the bodies instead would leave unused imports, which don't compile.
func declarationsOf(t *testing.T, r release.Release) string {
	source := harness.ReleasedSource(t, r)
	harness.MustSucceed(t, filepath.WalkDir(source, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		return beginFunctionsWithPanic(path)
	}))
	return source
}

func beginFunctionsWithPanic(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	for _, declaration := range slices.Backward(file.Decls) { // an insertion moves everything after it
		if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil {
			text = slices.Insert(text, int(function.Body.Lbrace-file.FileStart)+1, []byte("panic(0);")...)
		}
	}
	return os.WriteFile(path, text, 0o644)
}
