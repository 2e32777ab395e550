//go:build linux

package mirror

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/launch"
	"dems/test/internal/season"
	"dems/test/testpostgres"
)

func TestMain(m *testing.M) { harness.Main(m) }

// The exit statuses of demsmirror.
const (
	exitOK             = 0
	exitCannotContinue = 1 // the copy differs from the cluster, or can't be continued
	exitDatabaseError  = 2 // such as a wrong password or a full disk
	exitUnavailable    = 3 // the cluster or the database server
)

// mirror runs demsmirror for one cluster and one database.
type mirror struct {
	t        *testing.T
	url      string               // of the front end
	token    string               // may be empty
	target   string               // the database: a SQLite file or a PostgreSQL URL
	postgres *testpostgres.Server // nil for SQLite
}

// eachDatabase runs test with SQLite and with PostgreSQL. The mirror has an empty database, and no cluster yet.
func eachDatabase(t *testing.T, test func(*testing.T, *mirror)) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		test(t, (&mirror{t: t}).withNewDatabase())
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		server := testpostgres.Start(t)
		t.Cleanup(server.Close)
		test(t, (&mirror{t: t, postgres: server}).withNewDatabase())
	})
}

// withNewDatabase returns a mirror of the same cluster, with an empty database of the same kind.
func (m mirror) withNewDatabase() *mirror {
	m.target = filepath.Join(m.t.TempDir(), "sales.db")
	if m.postgres != nil {
		m.target = m.postgres.NewDatabase(m.t)
	}
	return &m
}

// use makes the mirror copy c, with a shop's token.
func (m *mirror) use(c *harness.Cluster) {
	m.url = c.URL
	m.token = harness.RunTool(m.t, "", harness.Demsd(), "pki", "token", "--dir", c.PKI(), "--user", "TORS:mirror")
}

func (m *mirror) environment() []string {
	return []string{"DEMS_ENDPOINTS=" + m.url, "DEMS_TOKEN=" + m.token, "DEMSMIRROR_TIMEOUT=1m"}
}

// run runs demsmirror to its end, and checks its exit status.
func (m *mirror) run(wantStatus int, flags ...string) harness.Outcome {
	m.t.Helper()
	got := m.try(flags...)
	if got.Status != wantStatus || strings.Contains(got.Stdout+got.Stderr, testpostgres.Password) {
		m.t.Fatalf("demsmirror %q: want exit status %d and no password, got %v", flags, wantStatus, got)
	}
	return got
}

func (m *mirror) try(flags ...string) harness.Outcome {
	m.t.Helper()
	program := harness.Demsmirror(m.t)
	return harness.RunCommand(m.t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, program, append(flags, m.target)...)
		command.Env = append(os.Environ(), m.environment()...)
		return command
	})
}

// follower is a running demsmirror --follow. It has nothing to do with a Raft follower.
type follower struct {
	*harness.Child
	log string
}

func (m *mirror) follow() follower {
	directory := m.t.TempDir()
	child := harness.StartChild(m.t, directory, m.environment(), harness.Demsmirror(m.t), "--follow", m.target)
	f := follower{child, filepath.Join(directory, "log")}
	m.t.Cleanup(func() {
		if err := f.End(syscall.SIGTERM); err != nil || m.t.Failed() {
			m.t.Errorf("the follower: %v\n%s", err, harness.Tail(f.log))
		}
	})
	return f
}

func (m *mirror) awaitLog(f follower, text string) {
	m.t.Helper()
	harness.Eventually(m.t, harness.ReadyDeadline, "the follower logs "+text, func() error {
		if log := harness.Tail(f.log); !strings.Contains(log, text) {
			return fmt.Errorf("it has logged:\n%s", log)
		}
		return nil
	})
}

// query returns the rows of a query, with single spaces between all cells.
func (m *mirror) query(query string) string {
	m.t.Helper()
	return cells(m.run(exitOK, "--query", query))
}

// cells returns the cells of a printed table without its heading, separated by single spaces.
func cells(table harness.Outcome) string {
	_, rows, _ := strings.Cut(table.Stdout, "\n")
	return strings.Join(strings.Fields(rows), " ")
}

// await waits until a query returns want.
func (m *mirror) await(query, want string) {
	m.t.Helper()
	harness.Eventually(m.t, harness.ReadyDeadline, query+" returns "+want, func() error {
		if got := m.try("--query", query); got.Status != 0 || cells(got) != want {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
}

// dump returns every row of the copy that does not depend on when it was made.
func (m *mirror) dump() string {
	m.t.Helper()
	return m.query("select * from events order by id") + m.query("select * from orders order by id") +
		m.query("select * from tickets order by number") + m.query("select cluster_id, bookmark from sync")
}

// startYear starts a cluster that has sold some tickets during the last year, and returns its URL.
func startYear(t testing.TB, tickets, nodes int) string {
	directory := t.TempDir()
	backup, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, season.New(tickets).WriteBackup(backup))
	harness.MustSucceed(t, backup.Close())
	for _, name := range harness.NodeNames(nodes) {
		harness.MustSucceed(t, exec.Command(harness.Demsd(), "restore", "--from", backup.Name(), "--data-dir", filepath.Join(directory, name)).Run())
	}

	command := exec.Command(harness.Demsd(), "dev", "--data-dir", directory, "--listen", "127.0.0.1:0", "--nodes", fmt.Sprint(nodes),
		"--auth=false")
	dev, url, err := launch.Ready(t.Context(), command)
	harness.MustSucceed(t, err)
	t.Cleanup(func() { harness.MustSucceed(t, dev.End(syscall.SIGTERM)) })
	return url
}

// customerRange is the customers TORC:first to TORC:last, inclusive.
type customerRange struct{ first, last int }

// sell adds the seminar TOR:sky unless it exists, and sells one ticket to each of customers.
func sell(c *harness.Cluster, customers customerRange) {
	c.T.Helper()
	var script strings.Builder
	script.WriteString("event add seminar/TOR:sky --date 2031-05-12 --capacity 100000 --seats-per-customer 4\n")
	for n := customers.first; n <= customers.last; n++ {
		fmt.Fprintf(&script, "order put %d seminar/TOR:sky=1 --customer TORC:%[1]d\n", n)
	}

	got := harness.RunCommand(c.T, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, harness.Demsctl(), "--endpoint", c.URL, "--user", "TORM0001", "--log-dir", "none", "--timeout", "1m", "shell")
		command.Env, command.Stdin = append(os.Environ(), "DEMS_KEY="+c.TokenKey()), strings.NewReader(script.String())
		return command
	})
	if got.Status != 0 {
		c.T.Fatal(got)
	}
}
