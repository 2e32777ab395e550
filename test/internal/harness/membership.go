//go:build linux

package harness

import (
	"path/filepath"
	"slices"
	"time"

	"dems/test/testport"
)

// statusRemoved is the exit status of a removed node that is started again.
const statusRemoved = 5

// RunToEnd runs a server that has to end by itself.
func (c *ProcessCluster) RunToEnd(name string) Outcome {
	c.T.Helper()
	command := c.CommandOf(name)
	return RunProgram(c.T, command[0], command[1:]...)
}

// Enroll gives a new node an address and a certificate.
func (c *ProcessCluster) Enroll(name string) {
	c.T.Helper()
	RunTool(c.T, "", Demsd(), "pki", "issue", "--dir", c.PKI(), "--id", name)
	c.Nodes = append(c.Nodes, name)
	c.Addresses[name] = testport.Address(c.T)
}

// Add starts a new node, and runs the command that it prints.
func (c *ProcessCluster) Add(name string) {
	c.T.Helper()
	c.Enroll(name)
	c.Start(name)
	c.WaitForLog(name, "demsctl cluster add "+name+" "+c.Addresses[name])
	ExpectRefusal(c.T, c.health(name), 1, "demsctl cluster add")

	c.Demsctl("cluster", "add", name, c.Addresses[name])
	c.WaitHealthy(ReadyDeadline)
}

func (c *ProcessCluster) health(name string) Outcome {
	return RunProgram(c.T, Demsd(), "health", "node", "--id", name, "--listen", c.Addresses[name],
		"--pki-dir", c.PKI(), "--data-dir", filepath.Join(c.DataDir, name))
}

// Remove removes a node. It has to end with status 0, keep its data, and refuse another start.
func (c *ProcessCluster) Remove(name string) {
	c.T.Helper()
	c.Demsctl("cluster", "remove", name, "--yes")

	select {
	case <-c.Child(name).Ended:
	case <-time.After(StopDeadline):
		c.T.Fatalf("%s still runs", name)
	}
	if state := c.Child(name).Command.ProcessState; !state.Success() {
		c.T.Errorf("%s ended with %v", name, state)
	}

	ExpectRefusal(c.T, c.RunToEnd(name), statusRemoved, "was removed", "new ID")
	ExpectRefusal(c.T, c.health(name), 1, "was removed")
	RunTool(c.T, "", Demsd(), "recover", "--data-dir", filepath.Join(c.DataDir, name),
		"--to", filepath.Join(c.T.TempDir(), "backup"))

	c.forget(name)
	c.WaitHealthy(ReadyDeadline)
}

// forget takes a node off the list of those that the cluster should have.
func (c *Cluster) forget(name string) {
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool { return node == name })
}
