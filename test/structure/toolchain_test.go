package structure

import (
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// make dist runs with a stand-in for the go command, which reports a version and builds nothing.
func TestReleaseNeedsTheToolchainOfGoMod(t *testing.T) {
	module, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^toolchain (\S+)$`).FindSubmatch(module)
	if line == nil {
		t.Fatal("go.mod has no toolchain line")
	}
	toolchain := string(line[1])
	language := version.Lang(toolchain)

	for name, test := range map[string]struct {
		installed, trial string
		wantBuild        bool
	}{
		"the toolchain":          {installed: toolchain, wantBuild: true},
		"a patch of more digits": {installed: language + ".100", wantBuild: true},
		"a later release":        {installed: "go1.100.0", wantBuild: true},
		"an older patch":         {installed: language + ".0"},
		"a release candidate":    {installed: language + "rc1"},
		"a trial":                {installed: language + ".0", trial: "1", wantBuild: true},
	} {
		tools := t.TempDir()
		standIn := "#!/bin/sh\nif [ $1 = env ]; then echo " + test.installed + "; else echo compiled-$1; fi\n"
		if err := os.WriteFile(filepath.Join(tools, "go"), []byte(standIn), 0o700); err != nil {
			t.Fatal(err)
		}

		dist := exec.Command("make", "-C", root, "dist", "TRIAL="+test.trial)
		dist.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH")}
		output, err := dist.CombinedOutput()
		if hasBuilt := strings.Contains(string(output), "compiled-build"); hasBuilt != test.wantBuild || (err == nil) != test.wantBuild {
			t.Errorf("%s: want a build: %t; got the error %v after:\n%s", name, test.wantBuild, err, output)
		}
	}
}
