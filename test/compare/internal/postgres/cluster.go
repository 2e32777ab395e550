// Package postgres takes the orders of DEMS in PostgreSQL: a primary and two standbys on this machine. A commit
// waits for either standby.
//
// A Cluster owns its servers and their folder, and Stop ends and removes them. The package never touches another
// installation's servers or data. Each server has one goroutine that waits for it.
package postgres

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"dems/test/internal/launch"
)

//go:embed schema.sql
var schema string

const (
	primary      = "primary"
	superuser    = "compare"
	startTimeout = 3 * time.Minute
	pollInterval = 50 * time.Millisecond
	// spareConnections is room for connections that are closed, but whose processes have not ended yet.
	spareConnections = 100
)

var standbys = []string{"standby1", "standby2"}

// configuration is that of all three servers.
var configuration = []string{
	// A commit is on the disks of the primary and of either standby: two of three, as in DEMS.
	"fsync=on", "synchronous_commit=on", "synchronous_standby_names=ANY 1 (standby1, standby2)",
	"listen_addresses=127.0.0.1", "unix_socket_directories=",
	// The data fits into memory, no checkpoint falls into a measurement, and nobody reads from a standby.
	"shared_buffers=512MB", "max_wal_size=8GB", "checkpoint_timeout=1h", "hot_standby=off",
	// Each statement is planned once, and with its index although the tables begin empty.
	"plan_cache_mode=force_generic_plan", "enable_seqscan=off", "enable_bitmapscan=off", "jit=off",
}

// Cluster is three servers with the schema.
type Cluster struct {
	programs    string // the folder of initdb and postgres
	dir         string
	owner       *syscall.Credential // of the servers; nil: the user of this process
	password    string
	connections int
	servers     []*server // the primary first
}

// server is a process of postgres.
type server struct {
	name, port string
	process    *launch.Process
}

// Start makes a cluster for so many connections, in a new folder below parent. PostgreSQL refuses to run as root,
// so root's servers run as nobody, who must be able to reach parent.
func Start(ctx context.Context, parent string, connections int) (*Cluster, error) {
	programs, err := findPrograms()
	if err != nil {
		return nil, err
	}
	if parent, err = filepath.Abs(parent); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "dems-compare-postgres-")
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	c := &Cluster{programs: programs, dir: dir, password: rand.Text(), connections: connections}
	for _, step := range []func(context.Context) error{c.chooseOwner, c.startPrimary, c.startStandbys, c.makeSchema} {
		if err := step(ctx); err != nil {
			return nil, errors.Join(fmt.Errorf("start PostgreSQL in %s: %w", parent, err), c.Stop())
		}
	}
	return c, nil
}

// CheckInstalled fails if PostgreSQL's server is missing.
func CheckInstalled() error {
	_, err := findPrograms()
	return err
}

// findPrograms returns the folder of the server's programs. Debian keeps them off the PATH.
func findPrograms() (string, error) {
	if initdb, err := exec.LookPath("initdb"); err == nil {
		initdb, err = filepath.EvalSymlinks(initdb)
		return filepath.Dir(initdb), err
	}

	installed, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(installed) == 0 {
		return "", errors.New("PostgreSQL's server is missing; install Debian's postgresql, or put initdb on the PATH")
	}
	return filepath.Dir(slices.Max(installed)), nil
}

func (c *Cluster) chooseOwner(context.Context) error {
	if os.Geteuid() != 0 {
		return nil
	}

	nobody, err := user.Lookup("nobody")
	if err != nil {
		return err
	}
	var uid, gid uint32
	if _, err := fmt.Sscan(nobody.Uid+" "+nobody.Gid, &uid, &gid); err != nil {
		return fmt.Errorf("the IDs of nobody: %w", err)
	}

	c.owner = &syscall.Credential{Uid: uid, Gid: gid}
	return os.Chown(c.dir, int(uid), int(gid))
}

// command returns one of PostgreSQL's programs. It inherits no variable that could name another server.
func (c *Cluster) command(name string, args ...string) *exec.Cmd {
	command := exec.Command(filepath.Join(c.programs, name), args...)
	command.Dir, command.Env = c.dir, []string{"PGPASSWORD=" + c.password}
	command.SysProcAttr = launch.EndedBy(syscall.SIGQUIT)
	command.SysProcAttr.Credential = c.owner
	return command
}

// run runs a program to its end. It takes seconds, and killing it would leave children that write into the folder.
func (c *Cluster) run(name string, args ...string) error {
	output, err := c.command(name, args...).CombinedOutput()
	if c.owner != nil && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%s runs as nobody, who must be able to reach this folder and %s: %w", name, c.programs, err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", name, err, output)
	}
	return nil
}

func (c *Cluster) startPrimary(ctx context.Context) error {
	// Only the owner can enter the folder.
	if err := os.WriteFile(filepath.Join(c.dir, "password"), []byte(c.password), 0o644); err != nil {
		return err
	}
	err := c.run("initdb", "--pgdata", primary, "--username", superuser, "--pwfile", "password",
		"--auth", "scram-sha-256", "--locale", "C", "--encoding", "UTF8")
	if err != nil {
		return err
	}

	if err := c.startServer(primary); err != nil {
		return err
	}
	return c.await(ctx, "SELECT true")
}

func (c *Cluster) startStandbys(ctx context.Context) error {
	for _, name := range standbys {
		err := c.run("pg_basebackup", "--pgdata", name, "--host", "127.0.0.1", "--port", c.servers[0].port,
			"--username", superuser, "--write-recovery-conf", "--checkpoint", "fast")
		if err != nil {
			return err
		}
		if err := c.startServer(name); err != nil {
			return err
		}
	}
	return c.await(ctx, bothStandbysStream)
}

const bothStandbysStream = `SELECT count(*) = 2 FROM pg_stat_replication
	WHERE state = 'streaming' AND sync_state = 'quorum'`

func (c *Cluster) makeSchema(ctx context.Context) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)

	_, err = conn.Exec(ctx, schema)
	return err
}

// startServer starts postgres on the data folder of that name.
func (c *Cluster) startServer(name string) error {
	port, err := freePort()
	if err != nil {
		return err
	}

	command := c.command("postgres", "-D", name, "-p", port, "-N", strconv.Itoa(c.connections+spareConnections),
		"-c", "cluster_name="+name)
	for _, setting := range configuration {
		command.Args = append(command.Args, "-c", setting)
	}
	process, err := launch.Logged(command, c.logFile(name))
	if err != nil {
		return err
	}
	c.servers = append(c.servers, &server{name: name, port: port, process: process})
	return nil
}

func (c *Cluster) logFile(name string) string { return filepath.Join(c.dir, name+".log") }

// freePort returns a loopback port that was free a moment ago.
func freePort() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()

	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, err
}

// await waits until the primary answers a query with true. It gives up if a server ends.
func (c *Cluster) await(ctx context.Context, query string) error {
	for {
		holds, err := c.ask(ctx, query)
		if holds {
			return nil
		}

		for _, s := range c.servers {
			if s.process.HasEnded() {
				log, err := os.ReadFile(c.logFile(s.name))
				return errors.Join(fmt.Errorf("%s has ended:\n%s", s.name, log), err)
			}
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(pollInterval):
		}
	}
}

// ask returns the primary's answer to a query for one truth value.
func (c *Cluster) ask(ctx context.Context, query string) (holds bool, err error) {
	conn, err := c.connect(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close(ctx)

	err = conn.QueryRow(ctx, query).Scan(&holds)
	return holds, err
}

// connect opens a connection to the primary. It prepares each statement once.
func (c *Cluster) connect(ctx context.Context) (*pgx.Conn, error) {
	return pgx.Connect(ctx, c.Address())
}

// Address returns what Open needs to reach the primary. It has the password.
func (c *Cluster) Address() string {
	return fmt.Sprintf("host=127.0.0.1 port=%s user=%s password=%s dbname=postgres sslmode=disable",
		c.servers[0].port, superuser, c.password)
}

// Processes returns the process IDs of the servers, without those that they have started.
func (c *Cluster) Processes() (pids []int) {
	for _, s := range c.servers {
		pids = append(pids, s.process.Command.Process.Pid)
	}
	return pids
}

// Stop ends the servers without a checkpoint, waits for them, and removes their folder.
func (c *Cluster) Stop() error {
	for _, s := range c.servers {
		_ = s.process.End(syscall.SIGQUIT) // it is gone either way
	}
	return os.RemoveAll(c.dir)
}
