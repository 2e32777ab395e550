//go:build linux

package testpostgres

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/launch"
	"dems/test/testport"
)

// Pooler is a PgBouncer in transaction mode. It has the settings that Debian's package has by default, but a small pool.
type Pooler struct {
	Address string

	server    *Server // lends its user and its directory
	directory string
	process   *launch.Process
}

// StartPooler starts a pooler for all databases at address, which may be that of a proxy. It ends with t.
func (s *Server) StartPooler(t testing.TB, address string, poolSize int) *Pooler {
	t.Helper()
	directory, err := os.MkdirTemp(s.directory, "pooler-")
	must(t, err)
	must(t, os.Chmod(directory, 0o755))
	p := &Pooler{Address: testport.Address(t), server: s, directory: directory}

	serverHost, serverPort, _ := net.SplitHostPort(address)
	host, port, _ := net.SplitHostPort(p.Address)
	settings := fmt.Sprintf(`[databases]
* = host=%s port=%s
[pgbouncer]
listen_addr = %s
listen_port = %s
unix_socket_dir =
auth_type = md5
auth_file = users.txt
pool_mode = transaction
default_pool_size = %d
`, serverHost, serverPort, host, port, poolSize)
	must(t, os.WriteFile(filepath.Join(directory, "pgbouncer.ini"), []byte(settings), 0o644))
	must(t, os.WriteFile(filepath.Join(directory, "users.txt"), fmt.Appendf(nil, "%q %q\n", "shop", Password), 0o644))

	p.Restart(t)
	t.Cleanup(func() { p.process.Kill() })
	return p
}

// Restart kills the pooler if it is running, starts it, and waits until it accepts connections.
func (p *Pooler) Restart(t testing.TB) {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer"
	}
	if p.process != nil {
		p.process.Kill()
	}

	command, log := exec.Command(program, "pgbouncer.ini"), filepath.Join(p.directory, "log")
	command.Dir = p.directory
	command.SysProcAttr = &syscall.SysProcAttr{Credential: p.server.credential, Pdeathsig: syscall.SIGKILL}
	if p.process, err = launch.Logged(command, log); err != nil {
		t.Fatalf("%v; on Debian, install the package pgbouncer", err)
	}

	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.Dial("tcp", p.Address)
		if err == nil {
			must(t, conn.Close())
			return
		}
		if p.process.HasEnded() || time.Since(began) > startDeadline {
			written, _ := os.ReadFile(log)
			t.Fatalf("PgBouncer does not start: %v\n%s", err, written)
		}
	}
}
