//go:build linux

// Package testpostgres runs a real PostgreSQL server for a test, from the programs of Debian's package, on a port of its own.
// A test can add a standby, a PgBouncer and a faulty network. Each server is a child process, which ends
// with the test binary at the latest.
package testpostgres

import (
	"database/sql"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"dems/test/internal/launch"
	"dems/test/testport"
)

// Password is that of the user shop, who owns every database and is no superuser.
const Password = "correct-horse"

// startDeadline bounds a start, including the recovery after a crash.
const startDeadline = 2 * time.Minute

// Server is a PostgreSQL server.
type Server struct {
	Address string

	programs   string
	directory  string
	credential *syscall.Credential // nil: the test's own user
	process    *launch.Process     // nil while the server is down
	databases  atomic.Int64
}

// Start starts a server with an empty data directory. The caller closes it, so several tests can share it.
func Start(t testing.TB) *Server {
	t.Helper()
	s := newServer(t)
	s.run(t, "initdb", "--pgdata=data", "--username=admin", "--encoding=UTF8", "--locale=C", "--no-sync",
		"--auth-local=trust", "--auth-host=md5")
	s.Restart(t)
	s.Administer(t, "create role shop login password '"+Password+"'")
	return s
}

// StartStandby starts a read-only server that follows s by asynchronous streaming replication. The caller closes it.
func (s *Server) StartStandby(t testing.TB) *Server {
	t.Helper()
	standby := newServer(t)
	_, port, _ := net.SplitHostPort(s.Address)
	standby.run(t, "pg_basebackup", "--pgdata=data", "--host="+s.directory, "--port="+port, "--username=admin",
		"--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	standby.Restart(t)
	standby.databases.Store(s.databases.Load())
	return standby
}

// Promote makes a standby writable.
func (s *Server) Promote(t testing.TB) {
	t.Helper()
	s.run(t, "pg_ctl", "promote", "--pgdata=data")
}

// newServer returns a server that has no data directory yet.
func newServer(t testing.TB) *Server {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		t.Fatal("PostgreSQL's server is missing; on Debian, install the package postgresql")
	}

	// The server's user cannot enter t.TempDir.
	directory, err := os.MkdirTemp("", "dems-postgres-")
	must(t, err)

	s := &Server{Address: testport.Address(t), programs: filepath.Dir(found[len(found)-1]), directory: directory}
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root
		s.runAs(t, "nobody")
	}
	return s
}

func (s *Server) run(t testing.TB, program string, arguments ...string) {
	t.Helper()
	if output, err := s.command(program, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
}

func (s *Server) runAs(t testing.TB, name string) {
	account, err := user.Lookup(name)
	must(t, err)
	uid, err := strconv.Atoi(account.Uid)
	must(t, err)
	gid, err := strconv.Atoi(account.Gid)
	must(t, err)

	must(t, os.Chown(s.directory, uid, gid))
	s.credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func (s *Server) command(program string, arguments ...string) *exec.Cmd {
	command := exec.Command(filepath.Join(s.programs, program), arguments...)
	command.Dir = s.directory
	command.SysProcAttr = &syscall.SysProcAttr{Credential: s.credential, Pdeathsig: syscall.SIGQUIT}
	return command
}

// Restart starts the server after Kill, and waits until it accepts connections.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	log := filepath.Join(s.directory, "log")
	host, port, _ := net.SplitHostPort(s.Address)
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		// After a kill, the server refuses to start until the last of its former processes has gone.
		var err error
		if s.process == nil {
			server := s.command("postgres", "-D", "data", "-h", host, "-p", port, "-k", s.directory, "-c", "dynamic_shared_memory_type=mmap")
			s.process, err = launch.Logged(server, log)
			must(t, err)
		}

		select {
		case <-s.process.Ended:
			err, s.process = s.process.Status, nil
		default:
			if err = s.administer("select 1"); err == nil {
				return
			}
		}
		if time.Since(began) > startDeadline {
			written, _ := os.ReadFile(log)
			t.Fatalf("PostgreSQL does not start: %v\n%s", err, written)
		}
	}
}

// Kill ends the server as a crash does: it commits and writes nothing more, and recovers from its log at the next start.
func (s *Server) Kill() {
	if s.process == nil {
		return
	}

	// With SIGKILL, the processes that serve connections would continue, and shared memory would stay allocated.
	_ = s.process.Command.Process.Signal(syscall.SIGQUIT) // it may have ended by itself
	<-s.process.Ended
	s.process = nil
}

// Close ends the server, and deletes its files.
func (s *Server) Close() {
	s.Kill()
	_ = os.RemoveAll(s.directory) // a leftover temporary directory fails no test
}

// Administer runs a statement as the superuser.
func (s *Server) Administer(t testing.TB, statement string) {
	t.Helper()
	must(t, s.administer(statement))
}

func (s *Server) administer(statement string) error {
	_, port, _ := net.SplitHostPort(s.Address)
	db, err := sql.Open("pgx", fmt.Sprintf("host=%s port=%s user=admin dbname=postgres", s.directory, port))
	if err != nil {
		return err
	}
	defer db.Close()

	_, err = db.Exec(statement)
	return err
}

// NewDatabase creates an empty database with some options of CREATE DATABASE, and returns its URL. It is safe for concurrent use.
func (s *Server) NewDatabase(t testing.TB, options ...string) string {
	t.Helper()
	name := fmt.Sprint("shop", s.databases.Add(1))
	must(t, s.administer("create database "+name+" owner shop template template0 "+strings.Join(options, " ")))
	return fmt.Sprintf("postgres://shop:%s@%s/%s", Password, s.Address, name)
}

// Load runs a script of pg_dump in the database at url.
func (s *Server) Load(t testing.TB, url string, script io.Reader) {
	t.Helper()
	psql := s.command("psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", url)
	psql.Stdin = script
	if output, err := psql.CombinedOutput(); err != nil {
		t.Fatalf("psql: %v\n%s", err, output)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
