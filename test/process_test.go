//go:build linux

package test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems/access"
	"dems/transport"
)

// child is a process of demsd that the tests started. Its output goes to the file log in a folder.
type child struct {
	command *exec.Cmd
	ended   chan struct{}
}

// startChild starts demsd, or a command that turns into it. The thread that starts the process
// lives as long as the process; see devCluster.keep.
func startChild(t *testing.T, folder string, environment []string, arguments ...string) *child {
	t.Helper()
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	log, err := os.OpenFile(filepath.Join(folder, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	p := &child{command: exec.Command(arguments[0], arguments[1:]...), ended: make(chan struct{})}
	p.command.Env = append(os.Environ(), environment...)
	p.command.Stdout, p.command.Stderr = log, log
	p.command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error, 1)
	go func() {
		defer close(p.ended)
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := p.command.Start()
		started <- err
		if err == nil {
			_ = p.command.Wait() // often SIGKILL; the test checks what matters
		}
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *child) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// end sends a signal and waits until the process has ended.
func (p *child) end(signal syscall.Signal) error {
	_ = p.command.Process.Signal(syscall.SIGCONT) // it may be stopped; it may have ended
	_ = p.command.Process.Signal(signal)
	select {
	case <-p.ended:
		return nil
	case <-time.After(stopDeadline):
		_ = p.command.Process.Kill()
		<-p.ended
		return fmt.Errorf("still running %v after %v", stopDeadline, signal)
	}
}

// processCluster is a cluster whose processes the test starts one by one. They stay dead when they
// die.
type processCluster struct {
	members
	environment []string
	nodeFlags   []string          // besides those that every node needs
	addresses   map[string]string // where each node listens
	urls        map[string]string // of the front ends besides fe1
	disks       bool              // each node has its own disk
	programs    map[string]string // the demsd of each process that does not run that of this source

	mu       sync.Mutex
	children map[string]*child
}

// startProcesses starts nodes and a front end.
func startProcesses(t *testing.T, size int, environment ...string) *processCluster {
	t.Helper()
	c := &processCluster{members: newCluster(t, t.TempDir(), size), environment: environment}
	c.startAll()
	return c
}

// startOnDisks starts nodes that have a disk each, and a front end.
func startOnDisks(t *testing.T, size int, environment ...string) *processCluster {
	t.Helper()
	c := &processCluster{members: newCluster(t, t.TempDir(), size), environment: environment, disks: true}
	c.startAll()
	return c
}

// image is the file that holds a node's disk.
func (c *processCluster) image(name string) string { return filepath.Join(c.dataDir, name+".image") }

func (c *processCluster) startAll() {
	c.t.Helper()
	c.prepare()
	for _, name := range c.processes() {
		c.start(name)
	}
	c.waitHealthy(readyDeadline)
}

// prepare makes addresses, certificates and disks. It starts no process.
func (c *processCluster) prepare() {
	t := c.t
	t.Helper()
	c.children, c.addresses, c.urls = map[string]*child{}, map[string]string{}, map[string]string{}
	if err := errors.Join(transport.CreateAuthority(c.pki()), access.CreateKey(c.pki(), c.pki(), "tokens")); err != nil {
		t.Fatal(err)
	}
	for _, name := range c.nodes {
		c.addresses[name] = freeAddress(t)
	}
	t.Cleanup(c.close)
	for _, name := range c.nodes {
		c.issue(transport.RoleNode, name)
		if c.disks {
			mustSucceed(t, makeDisk(c.image(name)))
		}
	}
	c.issue(transport.RoleFrontEnd, "fe1")
	c.url = "http://" + freeAddress(t)
}

// triedPorts counts the ports that freeAddress has tried.
var triedPorts atomic.Int64

// freeAddress returns an address whose UDP and TCP ports are not in use. They stay free while a
// server is down: no other test gets them, and demsd dev and the kernel choose higher ones.
func freeAddress(t *testing.T) string {
	t.Helper()
	const first, ports = 10_000, 10_000
	offset := int64(os.Getpid()) * 617 // another run of the tests begins elsewhere
	for range ports {
		address := fmt.Sprint("127.0.0.1:", first+(offset+triedPorts.Add(1))%ports)
		if isFree(address) {
			return address
		}
	}
	t.Fatalf("no free port from %d to %d", first, first+ports-1)
	return ""
}

// isFree reports whether an address can be bound for UDP and for TCP.
func isFree(address string) bool {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	defer socket.Close()
	listener, err := net.Listen("tcp", address)
	return err == nil && listener.Close() == nil
}

// pki is the folder with the certificates.
func (c *members) pki() string { return filepath.Join(c.dataDir, "pki") }

func (c *members) issue(role transport.Role, name string) {
	c.t.Helper()
	if err := transport.Issue(c.pki(), c.pki(), role, name); err != nil {
		c.t.Fatal(err)
	}
}

// commandOf returns the command line of a node or a front end.
func (c *processCluster) commandOf(name string) []string {
	listen := strings.TrimPrefix(cmp.Or(c.urls[name], c.url), "http://")
	folder := filepath.Join(c.dataDir, name)
	reach := make([]string, len(c.nodes)) // the public address of each node
	for i, node := range c.nodes {
		reach[i] = c.addresses[node]
	}
	args := []string{"frontend", "--id", name, "--listen", listen, "--nodes", strings.Join(reach, ","),
		"--pid-dir", folder, "--pki-dir", c.pki(), "--enable-faults"}
	if address, isNode := c.addresses[name]; isNode {
		for i, node := range c.nodes {
			reach[i] = node + "=" + reach[i]
		}
		args = []string{"node", "--id", name, "--data-dir", folder, "--listen", address, "--peers", strings.Join(reach, ","),
			"--pki-dir", c.pki(), "--enable-faults"}
		args = append(args, c.nodeFlags...)
	}
	program := demsd()
	if other, found := c.programs[name]; found {
		program = other
	}
	command := append([]string{program}, args...)
	if _, isNode := c.addresses[name]; isNode && c.disks {
		command = append(slices.Concat(onDisk, []string{c.image(name), folder}), command...)
	}
	return command
}

// start starts a node or a front end.
func (c *processCluster) start(name string) {
	c.t.Helper()
	started := startChild(c.t, filepath.Join(c.dataDir, name), c.environment, c.commandOf(name)...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.children[name] = started
}

// addFrontEnd starts another front end that the test can restart. It does not wait for it.
func (c *processCluster) addFrontEnd(name string) *members {
	c.t.Helper()
	c.issue(transport.RoleFrontEnd, name)
	c.urls[name] = "http://" + freeAddress(c.t)
	c.start(name)
	return &members{t: c.t, dataDir: c.dataDir, nodes: c.nodes, url: c.urls[name], client: c.client}
}

// started returns the names of all servers, front ends first.
func (c *processCluster) started() []string {
	return slices.Concat([]string{"fe1"}, slices.Sorted(maps.Keys(c.urls)), c.nodes)
}

// child returns a process that was started.
func (c *processCluster) child(name string) *child {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.children[name]
}

// suspend stops a process without ending it, until resume is called.
func (c *processCluster) suspend(name string) (resume func()) {
	c.t.Helper()
	p := c.child(name).command.Process
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		c.t.Fatal(err)
	}

	awaitStop(c.t, p.Pid)
	return func() { _ = p.Signal(syscall.SIGCONT) } // it may have ended
}

// kill ends a process at once; it stays dead until start.
func (c *processCluster) kill(name string) {
	c.t.Helper()
	if err := c.child(name).end(syscall.SIGKILL); err != nil {
		c.t.Error(err)
	}
}

// close ends the processes that still run, the front end first, and shows the logs if the test
// failed.
func (c *processCluster) close() {
	for _, name := range c.started() {
		if p := c.child(name); p != nil {
			if err := p.end(syscall.SIGTERM); err != nil {
				c.t.Errorf("%s: %v", name, err)
			}
		}
	}
	if c.t.Failed() {
		c.showLogs()
	}
}

// startFrontEnd starts another front end of a cluster and returns the cluster as clients of that
// front end see it. The front end ends with the test.
func (c *members) startFrontEnd(name string) *members {
	c.t.Helper()
	c.issue(transport.RoleFrontEnd, name)
	folder := filepath.Join(c.dataDir, name)
	other := &members{t: c.t, dataDir: c.dataDir, nodes: c.nodes, url: "http://" + freeAddress(c.t), client: c.client}
	started := startChild(c.t, folder, nil, demsd(), "frontend", "--id", name, "--listen", strings.TrimPrefix(other.url, "http://"),
		"--nodes", strings.Join(c.nodeAddresses(), ","), "--pid-dir", folder, "--pki-dir", c.pki(), "--enable-faults")
	c.t.Cleanup(func() {
		if err := started.end(syscall.SIGTERM); err != nil {
			c.t.Errorf("%s: %v", name, err)
		}
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", name, tail(filepath.Join(folder, "log")))
		}
	})
	other.waitHealthy(readyDeadline)
	return other
}

// nodeAddresses returns the registered addresses of the nodes, ordered by name.
func (c *members) nodeAddresses() []string {
	c.t.Helper()
	var addresses []string
	eventually(c.t, 20*time.Second, "all nodes are registered", func() error {
		var registry struct {
			Nodes []struct{ ID, Address string }
		}
		if err := c.decode("/v1/registry", &registry); err != nil {
			return err
		}
		addresses = addresses[:0]
		for _, name := range c.nodes {
			for _, n := range registry.Nodes {
				if n.ID == name {
					addresses = append(addresses, n.Address)
				}
			}
		}
		if len(addresses) != len(c.nodes) {
			return errors.New("only " + strings.Join(addresses, ", "))
		}
		return nil
	})
	return addresses
}
