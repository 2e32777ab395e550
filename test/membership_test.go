//go:build linux

package test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// statusRemoved is the exit status of a removed node that is started again.
const statusRemoved = 5

// runToEnd runs a server that has to end by itself.
func (c *processCluster) runToEnd(name string) outcome {
	c.t.Helper()
	command := c.commandOf(name)
	return runProgram(c.t, command[0], command[1:]...)
}

// enroll gives a new node an address and a certificate.
func (c *processCluster) enroll(name string) {
	c.t.Helper()
	runTool(c.t, "", demsd(), "pki", "issue", "--dir", c.pki(), "--id", name)
	c.nodes = append(c.nodes, name)
	c.addresses[name] = freeAddress(c.t)
}

// add starts a new node, and runs the command that it prints.
func (c *processCluster) add(name string) {
	c.t.Helper()
	c.enroll(name)
	c.start(name)
	c.waitSaid(name, "demsctl cluster add "+name+" "+c.addresses[name])
	expectRefusal(c.t, c.health(name), 1, "demsctl cluster add")

	c.demsctl("cluster", "add", name, c.addresses[name])
	c.waitHealthy(readyDeadline)
}

func (c *processCluster) health(name string) outcome {
	return runProgram(c.t, demsd(), "health", "node", "--id", name, "--listen", c.addresses[name],
		"--pki-dir", c.pki(), "--data-dir", filepath.Join(c.dataDir, name))
}

// remove removes a node. It has to end with status 0, keep its data, and refuse another start.
func (c *processCluster) remove(name string) {
	c.t.Helper()
	c.demsctl("cluster", "remove", name, "--yes")

	select {
	case <-c.child(name).ended:
	case <-time.After(stopDeadline):
		c.t.Fatalf("%s still runs", name)
	}
	if state := c.child(name).command.ProcessState; !state.Success() {
		c.t.Errorf("%s ended with %v", name, state)
	}

	expectRefusal(c.t, c.runToEnd(name), statusRemoved, "was removed", "new ID")
	expectRefusal(c.t, c.health(name), 1, "was removed")
	runTool(c.t, "", demsd(), "recover", "--data-dir", filepath.Join(c.dataDir, name),
		"--to", filepath.Join(c.t.TempDir(), "backup"))

	c.forget(name)
	c.waitHealthy(readyDeadline)
}

// forget takes a node off the list of those that the cluster should have.
func (c *members) forget(name string) {
	c.nodes = slices.DeleteFunc(slices.Clone(c.nodes), func(node string) bool { return node == name })
}

// TestGrowAndMove takes a cluster under load from one node to three, five and three others. Its only
// front end knows just the first node, and is never restarted.
func TestGrowAndMove(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 1, shortLogs...)
	tr := newTraffic(t, trafficWriters/4, c.rest())
	tr.start()
	h := startHistories(&c.members, 1)
	tr.waitFor(300)

	since := c.sequence()
	convict := func(name, fault string) {
		c.expectOnlyReplaced("no node", since)
		c.fault(name, fault)
		c.waitReplaced(name, since, readyDeadline)
		c.waitHealthy(readyDeadline)
		c.expectOnlyReplaced(name, since)
		since = c.sequence()
	}

	c.add("n2")
	c.add("n3")
	convict("n1", "wrong-results")

	c.add("n4")
	c.enroll("n5") // added before it is started
	c.mustSend("PUT", "/v1/cluster/nodes/n5", map[string]any{"address": c.addresses["n5"]})
	c.start("n5")
	c.waitHealthy(readyDeadline)
	convict("n4", "wrong-state")

	c.lead("n1")
	c.remove("n1")
	c.remove("n2")

	mustSucceed(t, c.child("n3").end(syscall.SIGTERM))
	c.addresses["n3"] = freeAddress(t)
	c.start("n3")
	c.demsctl("cluster", "move", "n3", c.addresses["n3"])
	c.waitHealthy(readyDeadline)
	convict("n5", "wrong-results")

	tr.waitFor(300)
	h.finish()
	tr.finish()
	tr.verify()
	tr.expectClean()
	c.waitEqual(readyDeadline)
	c.expectEqualCityLogs()
	c.expectOnlyReplaced("no node", since)
	if h.operations == 0 {
		t.Error("no history was checked")
	}
	t.Logf("%d answers compared with a model, %d operations in linearizable histories", tr.done.Load(), h.operations)
}

// TestRefusedChanges makes an operator's mistakes under load. No client notices.
func TestRefusedChanges(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 1)
	tr := newTraffic(t, 2, c.rest())
	tr.start()

	expectRefusal(t, c.try("cluster", "remove", "n1", "--yes"), 1, "unsafe_change", "last node")
	expectRefusal(t, c.try("cluster", "add", "n2", "127.0.0.1"), 2, "HOST:PORT")
	expectRefusal(t, c.try("cluster", "add", "n2", c.addresses["n1"]), 1, "n1 answers there")
	expectRefusal(t, c.try("cluster", "add", "n1", freeAddress(t)), 1, "taken")

	// The other cluster has the same authority, so only its ID tells it apart.
	other := freeAddress(t)
	c.startByHand("n9", other, "n9="+other)
	eventually(t, readyDeadline, "the other cluster has an ID", func() error {
		_, err := os.Stat(filepath.Join(c.dataDir, "n9", "topology.json"))
		return err
	})
	expectRefusal(t, c.try("cluster", "add", "n9", other), 1, "another cluster")

	// Nobody listens at this address. The node might still come, so the addition stays until it is withdrawn.
	nowhere := freeAddress(t)
	got := c.try("cluster", "add", "n2", nowhere, "--wait-timeout", "2s")
	if got.status == 0 || !strings.Contains(got.stderr, nowhere) || !strings.Contains(got.stderr, "cluster remove n2") {
		t.Errorf("want a failure that names the address and the way back; %v", got)
	}
	tr.waitFor(50)
	c.demsctl("cluster", "remove", "n2", "--yes")

	c.add("n2")
	c.remove("n1")
	expectRefusal(t, c.try("cluster", "add", "n1", freeAddress(t)), 1, "taken")

	tr.waitFor(50)
	tr.finish()
	tr.verify()
	tr.expectClean()
	c.expectNoAccusations()
}

// startByHand starts a node with the cluster's authority. It ends with the test.
func (c *members) startByHand(name, address string, peers ...string) *child {
	c.t.Helper()
	runTool(c.t, "", demsd(), "pki", "issue", "--dir", c.pki(), "--id", name)

	folder := filepath.Join(c.dataDir, name)
	node := startChild(c.t, folder, nil, demsd(), "node", "--id", name, "--data-dir", folder, "--listen", address,
		"--peers", strings.Join(peers, ","), "--pki-dir", c.pki())
	c.t.Cleanup(func() { mustSucceed(c.t, node.end(syscall.SIGTERM)) })
	return node
}

// peers returns the members as ID=HOST:PORT.
func (c *members) peers() (peers []string) {
	c.t.Helper()
	for _, n := range c.waitEqual(readyDeadline).Nodes {
		peers = append(peers, n.ID+"="+n.Address)
	}
	return peers
}

// TestDevFollowsChanges changes the nodes and cities of a development cluster, restarts it, and
// runs a drill on it.
func TestDevFollowsChanges(t *testing.T) {
	t.Parallel()
	c := startDev(t, t.TempDir())
	c.expectNoUpgradeDue()
	expectIn := c.sellSeats()
	c.demsctl("city", "add", "VAN", "Vancouver")
	c.demsctl("--user", "VANM0001", "event", "add", "seminar/VANM100519", "--capacity", "3")

	address := freeAddress(t)
	east := c.startByHand("east", address, append(c.peers(), "east="+address)...)
	c.demsctl("cluster", "add", "east", address)
	got, _ := c.drill("leader-kill")
	if got.status == 0 || !strings.Contains(got.stderr, "node east is none of") {
		t.Errorf("a drill has to refuse a node that nobody restarts; %v", got)
	}

	c.demsctl("cluster", "remove", "n1", "--yes")
	nodes := []string{"east", "n2", "n3"}
	c.nodes = nodes
	eventually(t, readyDeadline, "dev lets n1 go", func() error {
		if !strings.Contains(c.errors(), "n1 was removed") {
			return errors.New(c.errors())
		}
		return nil
	})

	// A node that has moved is restarted at its new address.
	c.lead("n3")
	c.signal("n2", syscall.SIGSTOP)
	c.waitDown("n2")
	c.mustSend("PUT", "/v1/cluster/nodes/n2", map[string]any{"address": freeAddress(t)})
	c.signal("n2", syscall.SIGKILL)
	before := c.peers()

	// A restart keeps the addresses, and leaves the node alone that runs already.
	mustSucceed(t, c.stop(syscall.SIGTERM))
	c = startDev(t, c.dataDir)
	c.nodes = nodes
	c.expectErrors("dev does not run east")
	if after := c.peers(); !slices.Equal(after, before) {
		t.Errorf("the nodes were %v, and are %v", before, after)
	}

	// The next start takes that node over, and finds all ports taken.
	mustSucceed(t, errors.Join(c.stop(syscall.SIGTERM), east.end(syscall.SIGTERM)))
	for _, peer := range before {
		_, address, _ := strings.Cut(peer, "=")
		socket, err := net.ListenPacket("udp", address)
		mustSucceed(t, err)
		defer socket.Close()
	}
	c = startDev(t, c.dataDir)
	c.nodes = nodes
	for _, peer := range c.peers() {
		if slices.Contains(before, peer) {
			t.Errorf("the cluster still has %s", peer)
		}
	}

	expectIn(&c.members)
	c.demsctl("--user", "VANC0001", "book", "seminar/VANM100519")
	got, report := c.drill("leader-kill", "--rounds", "1")
	if got.status != 0 || !slices.Equal(report.Nodes, nodes) {
		t.Error(got)
	}
	if said := c.logged([]string{"n1"}, "never answers again"); said != 1 {
		t.Errorf("n1 has stopped %d times", said)
	}
}

// TestDevRefusesACopy starts a copy of a folder beside the original. Their nodes could not tell each
// other apart.
func TestDevRefusesACopy(t *testing.T) {
	t.Parallel()
	c := startDevOf(t, 1, t.TempDir())
	mustSucceed(t, c.stop(syscall.SIGTERM))
	copied := filepath.Join(t.TempDir(), "copy")
	runTool(t, "", "cp", "-a", c.dataDir, copied)

	c = startDevOf(t, 1, c.dataDir)
	got := runProgram(t, demsd(), "dev", "--nodes", "1", "--data-dir", copied, "--listen", "127.0.0.1:0")
	expectRefusal(t, got, 1, fmt.Sprint("n1 already runs at ", c.nodeAddresses()[0]))
}
