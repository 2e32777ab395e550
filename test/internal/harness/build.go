//go:build linux

package harness

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"dems/test/internal/release"
)

// Build builds the main packages with the given import paths into dir.
func Build(dir string, packages ...string) error {
	for _, importPath := range packages {
		if err := build(".", nil, filepath.Join(dir, path.Base(importPath)), importPath); err != nil {
			return err
		}
	}
	return nil
}

// BuildCached builds one program in the directory source, which may be temporary, and writes it to the file program.
// arguments are the build flags and the package.
func BuildCached(t *testing.T, source, program string, arguments ...string) {
	t.Helper()
	MustSucceed(t, build(source, nil, program, append([]string{"-trimpath"}, arguments...)...))
}

// BuildReleased is BuildCached for the source of a release, which needs its own version of Go.
func BuildReleased(t *testing.T, r release.Release, source, program string, arguments ...string) {
	t.Helper()
	MustSucceed(t, build(source, []string{r.Toolchain()}, program, append([]string{"-trimpath"}, arguments...)...))
}

// build has go run copy the program, because go run caches what it links, and go build doesn't. Otherwise every suite
// would link the same binaries again. Unlike go build, go run doesn't record the commit in the binary.
func build(source string, environment []string, program string, arguments ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), BuildDeadline)
	defer cancel()

	command := exec.CommandContext(ctx, "go", slices.Concat([]string{"run", "-exec", "cp"}, arguments, []string{program})...)
	command.Dir = source
	command.Env = append(command.Environ(), environment...)
	command.WaitDelay = OutputDeadline
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", command, err, output)
	}
	return nil
}
