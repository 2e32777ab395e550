//go:build linux

package reliability

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestDownloads runs make dist in two clones of the last commit. It needs the Debian packages lintian and qemu-user.
func TestDownloads(t *testing.T) {
	dist := makeDist(t, "umask 022; export TZ=UTC")
	harness.RunTool(t, dist, "sha256sum", "--check", "--strict", "SHA256SUMS")
	sums := harness.RunTool(t, dist, "cat", "SHA256SUMS")
	if files := strings.Count(sums, "  dems_"); files != 6 {
		t.Fatalf("want two packages and four archives:\n%s", sums)
	}

	t.Run("same bytes", func(t *testing.T) {
		t.Parallel()
		// The build must be reproducible, whatever the environment.
		again := makeDist(t, "umask 077; export TZ=Asia/Tokyo GOFLAGS=-tags=other")
		if other := harness.RunTool(t, again, "cat", "SHA256SUMS"); other != sums {
			t.Errorf("first:\n%s\nthen:\n%s", sums, other)
		}
	})

	for _, arch := range []string{"amd64", "arm64"} {
		t.Run("lintian "+arch, func(t *testing.T) {
			t.Parallel()
			if found := harness.RunTool(t, "", "lintian", "--fail-on", "none", distFile(t, dist, arch+".deb")); found != "" {
				t.Error(found)
			}
		})
		for _, system := range []string{"linux", "darwin"} {
			t.Run(system+" "+arch, func(t *testing.T) { expectArchive(t, distFile(t, dist, system+"_"+arch+".tar.gz"), system, arch) })
		}
	}

	t.Run("emulated", func(t *testing.T) { bookOnARM(t, distFile(t, dist, "arm64.deb")) })
}

// makeDist returns the folder that make dist writes in a new clone, after the shell commands in settings. It is a
// trial, because this machine may lack the latest patch of Go.
func makeDist(t *testing.T, settings string) string {
	clone := t.TempDir()
	harness.RunTool(t, "../..", "sh", "-ec", settings+`; git clone --quiet . "$0"; MAKEFLAGS= make -C "$0" dist TRIAL=1`, clone)
	return filepath.Join(clone, "dist")
}

// distFile returns the one file in dist whose name has that ending.
func distFile(t *testing.T, dist, ending string) string {
	found, _ := filepath.Glob(filepath.Join(dist, "dems_*_"+ending))
	if len(found) != 1 {
		t.Fatalf("the files that end in %s are %q", ending, found)
	}
	return found[0]
}

func expectArchive(t *testing.T, archive, system, arch string) {
	root := t.TempDir()
	harness.RunTool(t, root, "tar", "--extract", "--strip-components=1", "--file", archive)
	harness.RunTool(t, root, "sh", "-ec", "test -x demsd; test -x demsctl; test -x demsmirror; test -s LICENSE; test -s share/man/man1/demsd.1.gz")

	for _, program := range []string{"demsd", "demsctl", "demsmirror"} {
		info, err := buildinfo.ReadFile(filepath.Join(root, program))
		harness.MustSucceed(t, err)
		for key, value := range map[string]string{"GOOS": system, "GOARCH": arch, "CGO_ENABLED": "0", "vcs.modified": "false"} {
			if !slices.Contains(info.Settings, debug.BuildSetting{Key: key, Value: value}) {
				t.Errorf("%s lacks %s=%s: %v", program, key, value, info.Settings)
			}
		}
	}
}

// bookOnARM books a seat with the demsctl and demsd of the arm64 package file, under QEMU.
func bookOnARM(t *testing.T, file string) {
	root := t.TempDir()
	harness.RunTool(t, "", "dpkg-deb", "--extract", file, root)
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 1)}
	emulated := func(program string) string {
		script := fmt.Sprintf("#!/bin/sh\nDEMS_KEY=%s exec qemu-aarch64 %s/usr/bin/%s \"$@\"\n", c.TokenKey(), root, program)
		harness.MustSucceed(t, os.WriteFile(filepath.Join(root, program), []byte(script), 0o755))
		return filepath.Join(root, program)
	}

	demsd := emulated("demsd")
	c.Programs = map[string]string{"n1": demsd, "fe1": demsd}
	c.StartAll()

	c.Script(emulated("demsctl"), "event add seminar/TORM100531 --capacity 1", "book seminar/TORM100531 --customer TORC0001")
	if got := c.CustomersOf("seminar/TORM100531"); !slices.Equal(got, []string{"TORC0001"}) {
		t.Errorf("booked by %v", got)
	}
}
