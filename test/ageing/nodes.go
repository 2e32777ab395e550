package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/election"
	"dems/test/internal/launch"
	"dems/transport"
)

const (
	pollInterval = 10 * time.Millisecond
	stepTimeout  = 2 * time.Minute
	// settleTime is left to what a node does in the background, before something is measured.
	settleTime = 2 * time.Second
)

// nodes is a cluster without a front end. This program takes its place.
type nodes struct {
	program, dir string
	ids          []cluster.NodeID
	addresses    map[cluster.NodeID]string
	processes    map[cluster.NodeID]*launch.Process
	endpoint     *transport.Endpoint
	clients      map[cluster.NodeID]*transport.Replica
	leader       cluster.NodeID
	load
}

// startCluster starts the nodes. The caller closes them, also after an error.
func startCluster(ctx context.Context, program, dir string, ids ...cluster.NodeID) (*nodes, error) {
	c := &nodes{
		program: program, dir: dir, ids: ids, addresses: make(map[cluster.NodeID]string),
		processes: make(map[cluster.NodeID]*launch.Process), clients: make(map[cluster.NodeID]*transport.Replica),
	}
	if err := c.connect(); err != nil {
		return c, err
	}

	for _, id := range c.ids {
		if err := c.start(id); err != nil {
			return c, err
		}
	}
	return c, c.openSession(ctx)
}

// connect makes certificates, addresses and clients.
func (c *nodes) connect() error {
	pki := filepath.Join(c.dir, "pki")
	err := errors.Join(transport.CreateAuthority(pki), transport.Issue(pki, pki, transport.RoleFrontEnd, frontEnd),
		access.CreateKey(pki, pki, "tokens"))
	if err != nil {
		return err
	}

	for _, id := range c.ids {
		free, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer free.Close()

		c.addresses[id] = free.LocalAddr().String()
		if err := transport.Issue(pki, pki, transport.RoleNode, string(id)); err != nil {
			return err
		}
	}

	credentials, err := transport.LoadCredentials(pki, transport.RoleFrontEnd, frontEnd)
	if err != nil {
		return err
	}
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	c.endpoint, err = transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket})
	return err
}

func (c *nodes) start(id cluster.NodeID) error {
	var peers []string
	for _, peer := range c.ids {
		peers = append(peers, string(peer)+"="+c.addresses[peer])
	}

	command := exec.Command(c.program, "node", "--id", string(id), "--data-dir", c.folder(id), "--listen",
		c.addresses[id], "--peers", strings.Join(peers, ","), "--pki-dir", filepath.Join(c.dir, "pki"))
	command.Env = append(os.Environ(), "GOGC=") // the node's own setting
	process, err := launch.Logged(command, filepath.Join(c.dir, string(id)+".log"))
	if err != nil {
		return err
	}

	c.processes[id], c.clients[id] = process, c.endpoint.Replica(c.addresses[id])
	return nil
}

func (c *nodes) stop(id cluster.NodeID, signal syscall.Signal) {
	if process := c.processes[id]; process != nil {
		_, _ = c.clients[id].Close(), process.End(signal) // it is gone either way
		delete(c.processes, id)
	}
}

func (c *nodes) close() {
	for _, id := range c.ids {
		c.stop(id, syscall.SIGKILL)
	}
	if c.endpoint != nil {
		_ = c.endpoint.Close() // always nil
	}
}

func (c *nodes) folder(id cluster.NodeID) string { return filepath.Join(c.dir, string(id)) }

// await repeats a check until it succeeds, and returns its last error after stepTimeout.
func await(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	for {
		if err := check(ctx); err == nil || !wait.For(ctx, pollInterval) {
			return err
		}
	}
}

// awaitWhole waits until a node is a voter that has every operation.
func (c *nodes) awaitWhole(ctx context.Context, id cluster.NodeID, is func(*cluster.NodeStatus) bool) error {
	return await(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond) // a first packet to a closed port is lost
		defer cancel()

		status, err := c.clients[id].Status(ctx)
		votes := slices.ContainsFunc(status.Members, func(member cluster.Member) bool {
			return member.ID == id && member.Incarnation == status.Incarnation && member.Suffrage == cluster.Voter
		})
		if err == nil && !(votes && status.Ready && status.Applied >= c.index && is(&status)) {
			err = fmt.Errorf("node %s: %+v", id, status)
		}
		return err
	})
}

// follower waits until the cluster is quiet, and returns a node that does not lead, or the only one.
func (c *nodes) follower(ctx context.Context) (id cluster.NodeID, incarnation uint64, err error) {
	for _, each := range c.ids {
		err = errors.Join(err, c.awaitWhole(ctx, each, func(status *cluster.NodeStatus) bool {
			c.leader = status.Leader
			if each != c.leader || len(c.ids) == 1 {
				id, incarnation = each, status.Incarnation
			}
			return len(status.Gaps) == 0 && c.leader != ""
		}))
	}

	// City logs are rendered in the background.
	for size := int64(-1); size != c.bytesIn(id, "logs/*") && ctx.Err() == nil; wait.For(ctx, settleTime) {
		size = c.bytesIn(id, "logs/*")
	}
	return id, incarnation, err
}

// restart returns the time from the start of a follower's process until it has every operation.
func (c *nodes) restart(ctx context.Context) (time.Duration, error) {
	id, _, err := c.follower(ctx)
	if err != nil {
		return 0, err
	}
	c.stop(id, syscall.SIGTERM)

	start := time.Now()
	if err := c.start(id); err != nil {
		return 0, err
	}
	err = c.awaitWhole(ctx, id, func(*cluster.NodeStatus) bool { return true })
	return time.Since(start), err
}

// replace returns the time from the request until the follower's next incarnation votes.
func (c *nodes) replace(ctx context.Context) (time.Duration, error) {
	id, incarnation, err := c.follower(ctx)
	if err != nil {
		return 0, err
	}

	sign, err := client.SignedTokens(filepath.Join(c.dir, "pki", "tokens.key"), "ageing")
	if err != nil {
		return 0, err
	}
	token, err := sign(dems.UserID{}) // an operator's
	if err != nil {
		return 0, err
	}

	start := time.Now()
	if err := c.clients[c.leader].Replace(access.WithBearer(ctx, token), id); err != nil {
		return 0, err
	}
	err = c.awaitWhole(ctx, id, func(status *cluster.NodeStatus) bool { return status.Incarnation > incarnation })
	return time.Since(start), err
}

// medianMemory returns the resident bytes of the middle node, without the pages of files.
func (c *nodes) medianMemory() (int64, error) {
	var all []int64
	for _, process := range c.processes {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Command.Process.Pid))
		if err != nil {
			return 0, err
		}

		var kibibytes int64
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
			return 0, err
		}
		all = append(all, kibibytes<<10)
	}

	slices.Sort(all)
	return all[len(all)/2], nil
}

// bytesOf returns the size of the leader's files that match a pattern.
func (c *nodes) bytesOf(pattern string) int64 { return c.bytesIn(c.leader, pattern) }

func (c *nodes) bytesIn(id cluster.NodeID, pattern string) (total int64) {
	paths, _ := filepath.Glob(filepath.Join(c.folder(id), pattern)) // the patterns are valid
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			total += info.Size()
		}
	}
	return total
}

type snapshot struct {
	index uint64
	size  int64
}

// newestSnapshot returns the leader's, or zero.
func (c *nodes) newestSnapshot() snapshot {
	all, _, _ := election.ListSnapshots(c.folder(c.leader)) // none after an error
	if len(all) == 0 {
		return snapshot{}
	}
	return snapshot{all[0].Index, c.bytesOf(filepath.Join(election.SnapshotFolder, all[0].ID, "*"))}
}

// lastLines returns the end of each node's log.
func (c *nodes) lastLines() (text string) {
	for _, id := range c.ids {
		log, _ := os.ReadFile(filepath.Join(c.dir, string(id)+".log"))
		text += fmt.Sprintf("%s:\n%s\n", id, log[max(0, len(log)-2000):])
	}
	return text
}
