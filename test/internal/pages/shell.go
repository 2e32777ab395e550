//go:build linux

package pages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testport"
)

// scriptDeadline only ends scripts that hang. Most take seconds.
const scriptDeadline = 4 * time.Minute

// cleanEnvironment returns the environment without the developer's own settings for DEMS, which
// could lead an example to a real cluster.
func cleanEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "DEMS") })
}

// helpersFile has the functions that every script can use. Its path is from the top of the checkout.
const helpersFile = "test/manual/testdata/helpers.sh"

// Shell runs one script in an empty folder, with the functions of helpersFile.
type Shell struct {
	ElectionTimeout string // an environment variable for the nodes

	t        *testing.T
	checkout string            // $CHECKOUT
	programs string            // the first folder in $PATH
	scratch  string            // $SCRATCH: a folder for the test's own files
	ports    map[string]string // from the ports of the manual to free ones
}

// NewShell returns a shell whose commands are the binaries in the directory programs. Scripts take their helpers and files
// from the directory checkout, and compile Go programs in its module.
func NewShell(t *testing.T, checkout, programs string) *Shell {
	checkout, err := filepath.Abs(checkout)
	harness.MustSucceed(t, err)
	return &Shell{
		ElectionTimeout: harness.LongElectionTimeout,
		t:               t, checkout: checkout, programs: programs, scratch: t.TempDir(), ports: map[string]string{},
	}
}

// KeepPort exempts port from the replacement by a free one, because the test has started a server there.
func (s *Shell) KeepPort(port string) { s.ports[port] = port }

// Run returns when the script and its servers have ended.
func (s *Shell) Run(script string) error {
	functions, err := os.ReadFile(filepath.Join(s.checkout, helpersFile))
	if err != nil {
		return err
	}
	helpers := s.write("helpers.sh", string(functions))

	ctx, cancel := context.WithTimeout(s.t.Context(), scriptDeadline)
	defer cancel()
	bash := exec.CommandContext(ctx, "bash", "-c", `source "$0"; source "$1"`, helpers, s.write("page.sh", script))
	bash.Dir = s.t.TempDir()
	bash.Env = append(cleanEnvironment(), "SCRATCH="+s.scratch, "CHECKOUT="+s.checkout,
		"PATH="+s.programs+":"+os.Getenv("PATH"), s.ElectionTimeout)
	bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	bash.Cancel = func() error { return syscall.Kill(-bash.Process.Pid, syscall.SIGKILL) } // the whole process group

	err = bash.Run()
	if err != nil {
		return fmt.Errorf("%w\n%s", errors.Join(err, ctx.Err()), s.transcript())
	}
	return nil
}

// systemFolder matches the beginning of an absolute path in /etc, /var or /usr/share/doc.
var systemFolder = regexp.MustCompile(`\B/(etc|var|usr/share/doc)/`)

// write stores a script and returns its path. The script gets free ports, and system folders of its own.
func (s *Shell) write(name, script string) string {
	script = systemFolder.ReplaceAllString(script, s.scratch+"$0") // $0 is the match
	name = filepath.Join(s.scratch, name)
	err := os.WriteFile(name, []byte(s.withFreePorts(script)), 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	return name
}

// File returns a file that the script has left in $SCRATCH.
func (s *Shell) File(name string) string {
	data, err := os.ReadFile(filepath.Join(s.scratch, name))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(data)
}

// transcript returns the end of every output of the script.
func (s *Shell) transcript() string {
	var all strings.Builder
	names, _ := filepath.Glob(filepath.Join(s.scratch, "*.out")) // the pattern is valid
	for _, name := range names {
		text := s.File(filepath.Base(name))
		if text != "" {
			fmt.Fprintf(&all, "--- %s\n%s\n", filepath.Base(name), text[max(0, len(text)-2000):])
		}
	}
	return all.String()
}

var loopbackAddress = regexp.MustCompile(`(127\.0\.0\.1|localhost):[1-9]\d*`)

// withFreePorts replaces the ports of loopback addresses. Equal ports stay equal.
func (s *Shell) withFreePorts(text string) string {
	return loopbackAddress.ReplaceAllStringFunc(text, func(address string) string {
		host, port, _ := strings.Cut(address, ":")
		if s.ports[port] == "" {
			_, s.ports[port], _ = strings.Cut(testport.Address(s.t), ":")
		}
		return host + ":" + s.ports[port]
	})
}
