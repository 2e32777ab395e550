//go:build linux

package harness

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems/access"
	"dems/internal/signin"
	"dems/test/internal/launch"
	"dems/test/testport"
	"dems/transport"
)

// Child is a process of demsd that the tests started.
type Child = launch.Process

// StartChild starts demsd, or a command that turns into it. Its output goes to the file log in a folder.
func StartChild(t *testing.T, folder string, environment []string, arguments ...string) *Child {
	t.Helper()
	MustSucceed(t, os.MkdirAll(folder, 0o700))
	command := exec.Command(arguments[0], arguments[1:]...)
	command.Env = append(os.Environ(), environment...)
	child, err := launch.Logged(command, filepath.Join(folder, "log"))
	MustSucceed(t, err)
	return child
}

// ProcessCluster is a cluster whose processes the test starts one by one. They stay dead when they
// die.
type ProcessCluster struct {
	Cluster
	Environment []string
	NodeFlags   []string          // besides those that every node needs
	Addresses   map[string]string // where each node listens
	urls        map[string]string // of the front ends besides fe1
	Disks       bool              // each node has its own disk
	Programs    map[string]string // the demsd of each process that does not run that of this source

	mu       sync.Mutex
	children map[string]*Child
}

// StartProcesses starts nodes and a front end.
func StartProcesses(t *testing.T, size int, environment ...string) *ProcessCluster {
	t.Helper()
	return StartProcessesWith(t, Demsd(), size, environment...)
}

// StartProcessesWith starts nodes and a front end of another demsd.
func StartProcessesWith(t *testing.T, program string, size int, environment ...string) *ProcessCluster {
	t.Helper()
	c := &ProcessCluster{Cluster: NewCluster(t, t.TempDir(), size), Environment: environment}
	c.Use(program)
	c.StartAll()
	return c
}

// Use chooses the demsd that processes run from their next start on, unless Programs names another.
func (c *ProcessCluster) Use(program string) { c.program = program }

// StartOnDisks starts nodes that have a disk each, and a front end.
func StartOnDisks(t *testing.T, size int, environment ...string) *ProcessCluster {
	t.Helper()
	c := &ProcessCluster{Cluster: NewCluster(t, t.TempDir(), size), Environment: environment, Disks: true}
	c.StartAll()
	return c
}

// Image is the file that holds a node's disk.
func (c *ProcessCluster) Image(name string) string { return filepath.Join(c.DataDir, name+".image") }

// StartAll prepares and starts all processes, and waits until the nodes are healthy.
func (c *ProcessCluster) StartAll() {
	c.T.Helper()
	c.Prepare()
	for _, name := range c.Processes() {
		c.Start(name)
	}
	c.WaitHealthy(ReadyDeadline)
}

// Prepare makes addresses, certificates and disks. It starts no process.
func (c *ProcessCluster) Prepare() {
	t := c.T
	t.Helper()
	c.Addresses, c.urls = map[string]string{}, map[string]string{}
	MustSucceed(t, errors.Join(transport.CreateAuthority(c.PKI()), access.CreateKey(c.PKI(), c.PKI(), "tokens")))
	MustSucceed(t, signin.WriteKey(c.PKI(), c.PKI()))
	for _, name := range c.Nodes {
		c.Addresses[name] = testport.Address(t)
	}
	t.Cleanup(c.Close)
	for _, name := range c.Nodes {
		c.Issue(transport.RoleNode, name)
		if c.Disks {
			MustSucceed(t, makeDisk(c.Image(name)))
		}
	}
	c.Issue(transport.RoleFrontEnd, "fe1")
	c.URL = "http://" + testport.Address(t)
}

// PKI is the folder with the certificates.
func (c *Cluster) PKI() string { return filepath.Join(c.DataDir, "pki") }

// Issue makes a server's certificate.
func (c *Cluster) Issue(role transport.Role, name string) {
	c.T.Helper()
	MustSucceed(c.T, transport.Issue(c.PKI(), c.PKI(), role, name))
}

// CommandOf returns the command line of a node or a front end.
func (c *ProcessCluster) CommandOf(name string) []string {
	listen := strings.TrimPrefix(cmp.Or(c.urls[name], c.URL), "http://")
	folder := filepath.Join(c.DataDir, name)
	reach := make([]string, len(c.Nodes)) // the public address of each node
	for i, node := range c.Nodes {
		reach[i] = c.Addresses[node]
	}
	args := []string{"frontend", "--id", name, "--listen", listen, "--nodes", strings.Join(reach, ","),
		"--pid-dir", folder, "--pki-dir", c.PKI(), "--enable-faults"}
	if address, isNode := c.Addresses[name]; isNode {
		for i, node := range c.Nodes {
			reach[i] = node + "=" + reach[i]
		}
		args = []string{"node", "--id", name, "--data-dir", folder, "--listen", address, "--peers", strings.Join(reach, ","),
			"--pki-dir", c.PKI(), "--enable-faults"}
		args = append(args, c.NodeFlags...)
	}
	program := cmp.Or(c.Programs[name], c.program, Demsd())
	command := append([]string{program}, args...)
	if _, isNode := c.Addresses[name]; isNode && c.Disks {
		command = append(slices.Concat(onDisk, []string{c.Image(name), folder}), command...)
	}
	return command
}

// Start starts a node or a front end. The flags override its usual ones.
func (c *ProcessCluster) Start(name string, flags ...string) {
	c.T.Helper()
	started := StartChild(c.T, filepath.Join(c.DataDir, name), c.Environment, append(c.CommandOf(name), flags...)...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.children == nil {
		c.children = map[string]*Child{}
	}
	c.children[name] = started
}

// AddFrontEnd starts another front end that the test can restart. It does not wait for it.
func (c *ProcessCluster) AddFrontEnd(name string, flags ...string) *Cluster {
	c.T.Helper()
	c.Issue(transport.RoleFrontEnd, name)
	c.urls[name] = "http://" + testport.Address(c.T)
	c.Start(name, flags...)
	return &Cluster{T: c.T, DataDir: c.DataDir, Nodes: c.Nodes, URL: c.urls[name], Client: c.Client}
}

// Started returns the names of all servers, front ends first.
func (c *ProcessCluster) Started() []string {
	return slices.Concat([]string{"fe1"}, slices.Sorted(maps.Keys(c.urls)), c.Nodes)
}

// Child returns a process that was started.
func (c *ProcessCluster) Child(name string) *Child {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.children[name]
}

// Suspend stops a process without ending it, until resume is called.
func (c *ProcessCluster) Suspend(name string) (resume func()) {
	c.T.Helper()
	p := c.Child(name).Command.Process
	MustSucceed(c.T, p.Signal(syscall.SIGSTOP))

	awaitStop(c.T, p.Pid)
	return func() { _ = p.Signal(syscall.SIGCONT) } // it may have ended
}

// Kill ends a process at once; it stays dead until Start is called.
func (c *ProcessCluster) Kill(name string) {
	c.T.Helper()
	if err := c.Child(name).End(syscall.SIGKILL); err != nil {
		c.T.Error(err)
	}
}

// Close ends the processes that still run, the front end first, and shows the logs if the test
// failed.
func (c *ProcessCluster) Close() {
	for _, name := range c.Started() {
		if p := c.Child(name); p != nil {
			if err := p.End(syscall.SIGTERM); err != nil {
				c.T.Errorf("%s: %v", name, err)
			}
		}
	}
	if c.T.Failed() {
		c.ShowLogs()
	}
}

// StartFrontEnd starts another front end of a cluster and returns the cluster as clients of that
// front end see it. The front end ends with the test.
func (c *Cluster) StartFrontEnd(name string, flags ...string) *Cluster {
	c.T.Helper()
	c.Issue(transport.RoleFrontEnd, name)
	folder := filepath.Join(c.DataDir, name)
	other := &Cluster{T: c.T, DataDir: c.DataDir, Nodes: c.Nodes, URL: "http://" + testport.Address(c.T), Client: c.Client}
	command := []string{Demsd(), "frontend", "--id", name, "--listen", strings.TrimPrefix(other.URL, "http://"),
		"--nodes", strings.Join(c.NodeAddresses(), ","), "--pid-dir", folder, "--pki-dir", c.PKI(), "--enable-faults"}
	started := StartChild(c.T, folder, nil, append(command, flags...)...)
	c.T.Cleanup(func() {
		if err := started.End(syscall.SIGTERM); err != nil {
			c.T.Errorf("%s: %v", name, err)
		}
		if c.T.Failed() {
			c.T.Logf("%s:\n%s", name, Tail(filepath.Join(folder, "log")))
		}
	})
	other.WaitHealthy(ReadyDeadline)
	return other
}

// NodeAddresses returns the registered addresses of the nodes, ordered by name.
func (c *Cluster) NodeAddresses() []string {
	c.T.Helper()
	var addresses []string
	Eventually(c.T, 20*time.Second, "all nodes are registered", func() error {
		var registry struct {
			Nodes []struct{ ID, Address string }
		}
		if err := c.Decode("/v1/registry", &registry); err != nil {
			return err
		}
		addresses = addresses[:0]
		for _, name := range c.Nodes {
			for _, n := range registry.Nodes {
				if n.ID == name {
					addresses = append(addresses, n.Address)
				}
			}
		}
		if len(addresses) != len(c.Nodes) {
			return errors.New("only " + strings.Join(addresses, ", "))
		}
		return nil
	})
	return addresses
}

// Restart stops a node with a signal and starts it again.
func (c *ProcessCluster) Restart(name string) {
	c.T.Helper()
	if err := c.Child(name).End(syscall.SIGTERM); err != nil {
		c.T.Errorf("%s: %v", name, err)
	}
	c.Start(name)
}

// Crash kills all processes at once, and starts them again.
func (c *ProcessCluster) Crash() {
	c.T.Helper()
	names := c.Started()
	for _, name := range names {
		MustSucceed(c.T, c.Child(name).Command.Process.Kill())
	}

	for _, name := range names {
		<-c.Child(name).Ended
		c.Start(name)
	}
	c.WaitHealthy(ReadyDeadline)
}

// ShortLogs has nodes take snapshots and cut their logs within a short test.
var ShortLogs = []string{
	"DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=200", "DEMSD_TRAILING_LOGS=100",
}

// Copy copies the folders of a cluster, and gives the copies addresses of their own. It starts nothing.
func (c *ProcessCluster) Copy() *ProcessCluster {
	c.T.Helper()
	copied := &ProcessCluster{
		Cluster:   NewCluster(c.T, filepath.Join(c.T.TempDir(), "copy"), len(c.Nodes)),
		Addresses: map[string]string{},
	}

	var resumes []func()
	for _, name := range c.Nodes { // as a snapshot of the disks would
		resumes = append(resumes, c.Suspend(name))
		copied.Addresses[name] = testport.Address(c.T)
	}
	RunTool(c.T, "", "cp", "-a", c.DataDir, copied.DataDir)
	for _, resume := range resumes {
		resume()
	}

	for _, name := range c.Processes() {
		MustSucceed(c.T, os.Remove(filepath.Join(copied.DataDir, name, "log")))
	}
	copied.URL = "http://" + testport.Address(c.T)
	c.T.Cleanup(copied.Close)
	return copied
}
