//go:build linux

package machine

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/internal/season"
	"dems/test/planted"
	"dems/test/testscale"
)

// calendarClock makes a front end stamp commands with the time of the file $DEMS_TEST_CLOCK. So idempotency keys expire,
// and the history is sealed, as in a real year.
var calendarClock = planted.Edit{
	File: "cmd/demsd/frontend.go", Old: "\thandler := rest.NewHandler(",
	New: `	f.serving.Now = func() time.Time {
		info, _ := os.Stat(os.Getenv("DEMS_TEST_CLOCK"))
		return info.ModTime()
	}
	handler := rest.NewHandler(`,
}

// smallServer is one node and one front end with their defaults, which sell a year and back it up.
type smallServer struct {
	*harness.ProcessCluster
	year    *season.Year
	api     *client.Client
	backups string
	// inside turns a command into one that runs on the server.
	inside func(command ...string) []string
}

func newSmallServer(t *testing.T, dataDir string, tickets int) *smallServer {
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, dataDir, 1), Programs: map[string]string{}}
	s := &smallServer{ProcessCluster: c, year: season.New(tickets), backups: filepath.Join(c.DataDir, "n1", "backups")}
	s.inside = func(command ...string) []string { return command }
	c.Programs["fe1"] = harness.DemsdWith(t, calendarClock)
	// An empty GOGC undoes the setting of the Makefile. The backup reports its result to the front end in the file
	// "stamp".
	c.Environment = []string{
		"GOGC=", "DEMS_TEST_CLOCK=" + s.file("clock"), "DEMSD_BACKUP_STAMP=" + s.file("stamp"),
		"DEMSCTL_STAMP=" + s.file("stamp"), "DEMS_KEY=" + c.TokenKey(),
	}
	c.Prepare()
	harness.MustSucceed(t, os.WriteFile(s.file("clock"), nil, 0o600))
	s.setDay(0)
	return s
}

func (s *smallServer) file(name string) string { return filepath.Join(s.DataDir, name) }

func (s *smallServer) setDay(day int) {
	harness.MustSucceed(s.T, os.Chtimes(s.file("clock"), time.Time{}, s.year.Noon(day)))
}

func (s *smallServer) connect() {
	s.WaitHealthy(harness.ReadyDeadline)
	api, err := client.New(client.Config{Endpoints: []string{s.URL}, User: season.Manager, Token: s.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(s.T, err)
	s.T.Cleanup(func() { api.Close() })
	s.api = api
}

// sell sends the sales of one day. The client may retry writes that are rejected for lack of disk or memory, so the
// caller must look for shortages in the node's log.
func (s *smallServer) sell(day int) {
	s.setDay(day)
	for answer, err := range s.api.Batch(s.T.Context(), s.year.Day(day)) {
		if err != nil || answer.Err != nil {
			s.T.Fatalf("day %d, line %d: %v %v", day, answer.Line, err, answer.Err)
		}
	}
}

// backUp runs the hourly backup, and returns the paths of all that are kept. To simulate the passing of time, it first
// moves the dates in the names of the existing backups back by days.
func (s *smallServer) backUp(days int) (names []string) {
	const layout = "dems-2006-01-02"
	list := func() []string {
		paths, _ := filepath.Glob(filepath.Join(s.backups, "dems-*"))
		return paths
	}
	for _, path := range list() {
		name := filepath.Base(path)
		day, err := time.Parse(layout, name[:len(layout)])
		harness.MustSucceed(s.T, err)
		harness.MustSucceed(s.T, os.Rename(path, filepath.Join(s.backups, day.AddDate(0, 0, -days).Format(layout)+name[len(layout):])))
	}

	ctx, cancel := context.WithTimeout(s.T.Context(), 5*time.Minute)
	defer cancel()
	words := s.inside(harness.Demsctl(), "--endpoint", s.URL, "snapshot", "rotate", s.backups)
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Env = append(os.Environ(), s.Environment...)
	if said, err := command.CombinedOutput(); err != nil {
		s.T.Fatalf("after %d tickets: %v: %s", s.year.Sold(), err, said)
	}
	return list()
}

// problems returns all problems of the status, as text.
func (s *smallServer) problems() string {
	var status cluster.Status
	harness.MustSucceed(s.T, s.Decode("/v1/cluster", &status))
	all := status.Nodes[0].Problems.String()
	for _, frontEnd := range status.FrontEnds {
		all += frontEnd.Problems.String()
	}
	return all
}

// expectNoShortage checks that the node has never refused growth, and that both servers still run.
func (s *smallServer) expectNoShortage() {
	if count := s.Logged(s.Nodes, "the node is nearly out of"); count > 0 {
		s.T.Errorf("the node has logged a shortage %d times", count)
	}
	for _, name := range s.Processes() {
		if s.Child(name).HasEnded() {
			s.T.Errorf("%s has ended", name)
		}
	}
}

func TestBackupsOfAYearOnASmallDisk(t *testing.T) {
	harness.AloneIfMeasured(t)
	if !harness.CanMount() {
		t.Skip("a small disk needs the right to mount")
	}

	s := newSmallServer(t, t.TempDir(), 30_000)
	disk := s.file("n1")
	harness.MustSucceed(t, os.Mkdir(disk, 0o700))
	harness.MustSucceed(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=240m"))
	t.Cleanup(func() {
		s.Close()
		harness.MustSucceed(t, syscall.Unmount(disk, syscall.MNT_DETACH))
	})
	s.Start("n1")
	s.Start("fe1")
	s.connect()

	var names []string
	daysPerBackup := testscale.Of(13, 1)
	for day := range season.Days {
		s.sell(day)
		if day%daysPerBackup == 0 {
			names = s.backUp(daysPerBackup)
		}
	}

	t.Logf("%d backups have %d MiB: %s", len(names), harness.BytesIn(t, s.backups)>>20, s.problems())
	s.expectNoShortage()

	// The disk is too small for all backups. The rotation must report that, and still keep a useful number.
	const minBackups = 8
	if len(names) < minBackups || !strings.Contains(s.problems(), "backups_short: The disk has no room for backups of 48 hours") {
		t.Errorf("%q are kept, and the status says: %s", names, s.problems())
	}

	harness.MustSucceed(t, syscall.Mount("", disk, "", syscall.MS_REMOUNT, "size=1g"))
	if s.backUp(0); s.problems() != "" {
		t.Errorf("on a larger disk the status says: %s", s.problems())
	}
}

// TestAYearInOneGigabyte has node, front end and backup in one container.
func TestAYearInOneGigabyte(t *testing.T) {
	harness.AloneIfMeasured(t)
	engine := newComposeCluster(t)
	engine.createEmptyImage()

	s := newSmallServer(t, tempDirOnDisk(t), testscale.Of(10_000, 1_000_000))
	var variables []string
	for _, variable := range s.Environment {
		variables = append(variables, "--env", variable)
	}
	s.inside = func(command ...string) []string {
		return slices.Concat([]string{"docker", "exec"}, variables, []string{engine.image}, command)
	}

	const memoryBytes = "1000000000"
	engine.run(slices.Concat([]string{
		"docker", "run", "--detach", "--name", engine.image, "--network", "host", "--memory", memoryBytes, "--memory-swap", memoryBytes,
		"--volume", s.DataDir + ":" + s.DataDir, "--volume", harness.Programs + ":" + harness.Programs,
	}, variables, []string{engine.image}, s.CommandOf("n1"))...)
	t.Cleanup(func() { engine.run("docker", "rm", "--force", engine.image) })
	engine.run(slices.Concat([]string{"docker", "exec", "--detach"}, variables, []string{engine.image}, s.CommandOf("fe1"))...)
	s.connect()

	var backups []string
	daysPerBackup := testscale.Of(182, 28)
	for day := range season.Days {
		s.sell(day)
		if day%daysPerBackup == 0 {
			backups = s.backUp(daysPerBackup)
			s.browse()
		}
	}

	said, err := engine.try("docker", "logs", engine.image)
	harness.MustSucceed(t, err)
	killed := engine.run("docker", "inspect", "--format", "{{.State.OOMKilled}} {{.State.Running}}", engine.image)
	if log := said.Stdout + said.Stderr; strings.Contains(log, "the node is nearly out of") || strings.Contains(log, "low_memory") ||
		killed != "false true" || s.problems() != "" {
		t.Errorf("killed and running: %s; %s\n%s", killed, s.problems(), log)
	}

	// Log the peak and current memory of each process, and the disk usage, for docs/performance.md. [1:] skips a
	// heading.
	for _, pid := range strings.Fields(engine.run("docker", "top", engine.image, "-o", "pid"))[1:] {
		status, _ := os.ReadFile("/proc/" + pid + "/status")
		lines := slices.DeleteFunc(strings.Split(string(status), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "VmHWM") && !strings.HasPrefix(line, "RssAnon")
		})
		t.Log("process", pid, strings.Fields(fmt.Sprint(lines)))
	}
	for _, folder := range []string{"snapshots", "history", "logs", "raft.db"} {
		t.Logf("%s: %d MiB", folder, harness.BytesIn(t, s.file("n1/"+folder))>>20)
	}
	t.Logf("the newest backup: %d MiB", harness.BytesIn(t, backups[len(backups)-1])>>20)
}

// browse reads the change feed: five large pages, as a new consumer does, and the first page for each of four
// customers.
func (s *smallServer) browse() {
	queries := []client.ChangesQuery{{Limit: 10_000}}
	for visitor := range 4 {
		queries = append(queries, client.ChangesQuery{Customer: season.Customer(visitor)})
	}

	for _, query := range queries {
		pages := 0
		for _, err := range s.api.ChangePages(s.T.Context(), query) {
			harness.MustSucceed(s.T, err)
			if pages++; pages == 5 || query.Customer != (dems.UserID{}) {
				break
			}
		}
	}
}
