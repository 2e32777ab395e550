//go:build linux

package reliability

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestCompilerCutsNoOperand looks for code that a bug in Go 1.27 miscompiles for amd64. If a value in memory is compared with
// a narrower one that was converted, and the result is needed only after a call, the compiler saves the value on the stack
// with the narrower width. To avoid that, branch on the comparison at once.
//
// The test builds the programs and their libraries with a compiler that reports each such place.
func TestCompilerCutsNoOperand(t *testing.T) {
	compiler := watchfulCompiler(t)
	cache := t.TempDir() // that compiler reports the same version as the real one, so it must not share its cache
	findings := func(packages string) string {
		build := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-toolexec", compiler, packages)
		build.Env = append(build.Environ(), "GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=0", "GOCACHE="+cache)
		output, err := build.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", build, err, output)
		}
		return string(output)
	}

	if !strings.Contains(findings("./test/reliability/testdata/cutoperand"), cutOperand) {
		t.Fatal("the example is not reported; once go.mod requires a version of Go without the bug, delete this test")
	}
	if found := findings("./cmd/..."); strings.Contains(found, cutOperand) {
		t.Error(found)
	}
}

const cutOperand = "this operand is cut"

// watchfulCompiler returns a program for -toolexec. Its compiler warns if it spills a load that is wider than its type.
func watchfulCompiler(t *testing.T) string {
	const (
		function = "func (s *regAllocState) makeSpill(v *Value, b *Block) *Value {\n"
		check    = `for prefix, size := range map[string]int64{"MOVQload": 8, "MOVLload": 4, "MOVWload": 2} {
			if name := v.Op.String(); len(name) >= 8 && name[:8] == prefix && v.Type.Size() < size {
				s.f.Warnl(v.Pos, "` + cutOperand + `")
			}
		}
		`
	)

	dir := t.TempDir()
	write := func(name, text string) string {
		harness.MustSucceed(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
		return filepath.Join(dir, name)
	}

	original := filepath.Join(harness.RunTool(t, "", "go", "env", "GOROOT"), "src/cmd/compile/internal/ssa/regalloc.go")
	source, err := os.ReadFile(original)
	harness.MustSucceed(t, err)
	changed := write("regalloc.go", strings.Replace(string(source), function, function+check, 1))
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	harness.MustSucceed(t, err)

	compiler := filepath.Join(dir, "compile")
	harness.RunTool(t, "", "go", "build", "-overlay", write("overlay.json", string(overlay)), "-o", compiler, "cmd/compile")
	return write("run", fmt.Sprintf("#!/bin/sh\ncase $1 in */compile) shift; exec '%s' \"$@\";; esac\nexec \"$@\"\n", compiler))
}
