//go:build linux

package manual

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testport"
)

// scriptDeadline only ends scripts that hang. Most take seconds.
const scriptDeadline = 4 * time.Minute

// programs is the folder that buildPrograms fills.
var programs string

func TestMain(m *testing.M) {
	var err error
	programs, err = os.MkdirTemp("", "dems-manual-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(programs)

	m.Run()
}

var buildPrograms = sync.OnceValue(func() error {
	return harness.Build(programs, "dems/cmd/demsd", "dems/cmd/demsctl", "dems/cmd/demsmirror")
})

func needPrograms(t *testing.T) {
	t.Helper()
	harness.MustSucceed(t, buildPrograms())
}

// cleanEnvironment returns the environment without the developer's own settings for DEMS, which
// could lead an example to a real cluster.
func cleanEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "DEMS") })
}

// shell runs one script in an empty folder, with the functions of testdata/helpers.sh.
type shell struct {
	t       *testing.T
	scratch string            // $SCRATCH: a folder for the test's own files
	ports   map[string]string // from the ports of the manual to free ones

	electionTimeout string // an environment variable for the nodes
}

func newShell(t *testing.T) *shell {
	needPrograms(t)
	return &shell{t: t, scratch: t.TempDir(), ports: map[string]string{}, electionTimeout: harness.LongElectionTimeout}
}

// run returns when the script and its servers have ended.
func (s *shell) run(script string) error {
	checkout, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	helpers := s.write("helpers.sh", read(s.t, "test/manual/testdata/helpers.sh"))

	ctx, cancel := context.WithTimeout(s.t.Context(), scriptDeadline)
	defer cancel()
	bash := exec.CommandContext(ctx, "bash", "-c", `source "$0"; source "$1"`, helpers, s.write("page.sh", script))
	bash.Dir = s.t.TempDir()
	bash.Env = append(cleanEnvironment(), "SCRATCH="+s.scratch, "CHECKOUT="+checkout,
		"PATH="+programs+":"+os.Getenv("PATH"), s.electionTimeout)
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
func (s *shell) write(name, script string) string {
	script = systemFolder.ReplaceAllString(script, s.scratch+"$0") // $0 is the match
	name = filepath.Join(s.scratch, name)
	err := os.WriteFile(name, []byte(s.withFreePorts(script)), 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	return name
}

// file returns a file that the script has left in $SCRATCH.
func (s *shell) file(name string) string {
	data, err := os.ReadFile(filepath.Join(s.scratch, name))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(data)
}

// transcript returns the end of every output of the script.
func (s *shell) transcript() string {
	var all strings.Builder
	names, _ := filepath.Glob(filepath.Join(s.scratch, "*.out")) // the pattern is valid
	for _, name := range names {
		text := s.file(filepath.Base(name))
		if text != "" {
			fmt.Fprintf(&all, "--- %s\n%s\n", filepath.Base(name), text[max(0, len(text)-2000):])
		}
	}
	return all.String()
}

var loopbackAddress = regexp.MustCompile(`(127\.0\.0\.1|localhost):[1-9]\d*`)

// withFreePorts replaces the ports of loopback addresses. Equal ports stay equal.
func (s *shell) withFreePorts(text string) string {
	return loopbackAddress.ReplaceAllStringFunc(text, func(address string) string {
		host, port, _ := strings.Cut(address, ":")
		if s.ports[port] == "" {
			_, s.ports[port], _ = strings.Cut(testport.Address(s.t), ":")
		}
		return host + ":" + s.ports[port]
	})
}
