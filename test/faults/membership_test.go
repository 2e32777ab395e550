//go:build linux

package faults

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

	"dems/test/internal/harness"
	"dems/test/testport"
)

// TestRefusedChanges makes an operator's mistakes under load. No client notices.
func TestRefusedChanges(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 1)
	tr := harness.NewTraffic(t, 2, c.REST())
	tr.Start()

	harness.ExpectRefusal(t, c.Try("cluster", "remove", "n1", "--yes"), exitFailed, "unsafe_change", "last node")
	harness.ExpectRefusal(t, c.Try("cluster", "add", "n2", "127.0.0.1"), exitUsage, "HOST:PORT")
	harness.ExpectRefusal(t, c.Try("cluster", "add", "n2", c.Addresses["n1"]), exitFailed, "n1 is running there")
	harness.ExpectRefusal(t, c.Try("cluster", "add", "n1", testport.Address(t)), exitFailed, "taken")

	// The other cluster has the same CA, so only its ID tells it apart.
	other := testport.Address(t)
	startUnmanagedNode(&c.Cluster, "n9", other, "n9="+other)
	harness.Eventually(t, harness.ReadyDeadline, "the other cluster has an ID", func() error {
		_, err := os.Stat(filepath.Join(c.DataDir, "n9", "topology.json"))
		return err
	})
	harness.ExpectRefusal(t, c.Try("cluster", "add", "n9", other), exitFailed, "another cluster")

	// Nobody listens at this address. The node might still come, so the addition stays until it is withdrawn.
	nowhere := testport.Address(t)
	got := c.Try("cluster", "add", "n2", nowhere, "--wait-timeout", "2s")
	if got.Status == 0 || !strings.Contains(got.Stderr, nowhere) || !strings.Contains(got.Stderr, "cluster remove n2") {
		t.Errorf("want a failure that names the address and the way back; %v", got)
	}
	tr.WaitFor(50)
	c.Demsctl("cluster", "remove", "n2", "--yes")

	// A removed node's ID cannot be used again.
	c.Add("n2")
	c.Remove("n1")
	harness.ExpectRefusal(t, c.Try("cluster", "add", "n1", testport.Address(t)), exitFailed, "taken")

	tr.WaitFor(50)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.ExpectNoAccusations()
}

// startUnmanagedNode starts a node with a certificate from the cluster's CA, without adding it to c. It stops with the
// test.
func startUnmanagedNode(c *harness.Cluster, name, address string, peers ...string) *harness.Child {
	c.T.Helper()
	harness.RunTool(c.T, "", harness.Demsd(), "pki", "issue", "--dir", c.PKI(), "--id", name)

	folder := filepath.Join(c.DataDir, name)
	node := harness.StartChild(c.T, folder, nil, harness.Demsd(), "node", "--id", name, "--data-dir", folder, "--listen", address,
		"--peers", strings.Join(peers, ","), "--pki-dir", c.PKI())
	c.T.Cleanup(func() { harness.MustSucceed(c.T, node.End(syscall.SIGTERM)) })
	return node
}

// peersOf returns the members as ID=HOST:PORT.
func peersOf(c *harness.Cluster) (peers []string) {
	c.T.Helper()
	for _, n := range c.WaitEqual(harness.ReadyDeadline).Nodes {
		peers = append(peers, n.ID+"="+n.Address)
	}
	return peers
}

// TestDevFollowsChanges changes the nodes and cities of a development cluster, restarts it, and
// runs a drill on it.
func TestDevFollowsChanges(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	c.ExpectNoUpgradeDue()
	expectSameSeatsIn := c.SellSeats()
	c.Demsctl("city", "add", "VAN", "Vancouver")
	c.Demsctl("--user", "VANM0001", "event", "add", "seminar/VANM100519", "--capacity", "3")

	address := testport.Address(t)
	east := startUnmanagedNode(&c.Cluster, "east", address, append(peersOf(&c.Cluster), "east="+address)...)
	c.Demsctl("cluster", "add", "east", address)
	got, _ := drill(c, "leader-kill")
	if got.Status == 0 || !strings.Contains(got.Stderr, "node east is not one of") {
		t.Errorf("a drill has to refuse a node that nobody restarts; %v", got)
	}

	c.Demsctl("cluster", "remove", "n1", "--yes")
	nodes := []string{"east", "n2", "n3"}
	c.Nodes = nodes
	harness.Eventually(t, harness.ReadyDeadline, "dev lets n1 go", func() error {
		if !strings.Contains(c.Errors(), "n1 was removed") {
			return errors.New(c.Errors())
		}
		return nil
	})

	// A node that has moved is restarted at its new address.
	c.Lead("n3") // so that n2 is a follower
	c.Signal("n2", syscall.SIGSTOP)
	c.WaitDown("n2")
	c.MustSend("PUT", "/v1/cluster/nodes/n2", map[string]any{"address": testport.Address(t)})
	c.Signal("n2", syscall.SIGKILL) // dev restarts it
	before := peersOf(&c.Cluster)

	// A restart keeps the addresses, and leaves the node alone that runs already.
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
	c = harness.StartDev(t, c.DataDir)
	c.Nodes = nodes
	c.ExpectErrors("dev does not run east")
	if after := peersOf(&c.Cluster); !slices.Equal(after, before) {
		t.Errorf("the nodes were %v, and are %v", before, after)
	}

	// With east stopped, the next dev runs that node too. The test occupies all old ports, so dev must move every node.
	harness.MustSucceed(t, errors.Join(c.Stop(syscall.SIGTERM), east.End(syscall.SIGTERM)))
	for _, peer := range before {
		_, address, _ := strings.Cut(peer, "=")
		socket, err := net.ListenPacket("udp", address)
		harness.MustSucceed(t, err)
		defer socket.Close()
	}
	c = harness.StartDev(t, c.DataDir)
	c.Nodes = nodes
	for _, peer := range peersOf(&c.Cluster) {
		if slices.Contains(before, peer) {
			t.Errorf("the cluster still has %s", peer)
		}
	}

	expectSameSeatsIn(&c.Cluster)
	c.Demsctl("--user", "VANC0001", "book", "seminar/VANM100519")
	got, report := drill(c, "leader-kill", "--rounds", "1")
	if got.Status != 0 || !slices.Equal(report.Nodes, nodes) {
		t.Error(got)
	}

	// n1 logged this when it was removed. A second line would mean that dev has started it again.
	if said := c.Logged([]string{"n1"}, "will never respond again"); said != 1 {
		t.Errorf("n1 has stopped %d times", said)
	}
}

// TestDevRefusesACopy starts a copy of a folder beside the original. Their nodes could not tell each
// other apart.
func TestDevRefusesACopy(t *testing.T) {
	t.Parallel()
	c := harness.StartDevOf(t, 1, t.TempDir())
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
	copied := filepath.Join(t.TempDir(), "copy")
	harness.RunTool(t, "", "cp", "-a", c.DataDir, copied)

	c = harness.StartDevOf(t, 1, c.DataDir)
	got := harness.RunProgram(t, harness.Demsd(), "dev", "--nodes", "1", "--data-dir", copied, "--listen", "127.0.0.1:0")
	harness.ExpectRefusal(t, got, exitFailed, fmt.Sprint("n1 is already running at ", c.NodeAddresses()[0]))
}
