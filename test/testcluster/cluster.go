// Package testcluster runs a whole cluster of real nodes inside one process, for tests: real Raft,
// real QUIC, real data folders, on a network in memory whose links can be cut. Nodes can be
// stopped, killed as by SIGKILL, and started again.
//
// It owns the nodes, their endpoints, certificates and folders, and starts one goroutine per
// running node, and those of front ends that a test requests. Everything is stopped when the test
// ends. Methods that wait fail the test after waitTimeout.
package testcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
	"dems/transport"
)

// waitTimeout bounds the methods that wait for a condition.
const waitTimeout = 30 * time.Second

// Config describes a cluster.
type Config struct {
	Nodes    int                            // default 3: n1, n2, n3
	UDP      bool                           // use UDP on the loopback, not the network in memory
	Change   func(*node.Config)             // changes each node's configuration before it is opened; may be nil
	Logger   func(name string) slog.Handler // handles the log of a server; nil: no log
	Seed     uint64                         // of the network in memory
	Replaced func(*node.Replaced)           // called before the folder of a removed node is emptied; may be nil
	Bulletin func() cluster.Bulletin        // of every front end; nil: they exchange none
}

// Cluster is a cluster. Only the goroutine of the test may call its methods, except those of
// Network. It has many methods because tests look at a cluster from many sides.
type Cluster struct {
	t       testing.TB
	config  Config
	dir     string
	Network *faultnet.Network // nil with UDP
	// Stamps is the directory for the stamps of the backup jobs; see BackupStamp. It applies to the nodes and front ends that
	// are started after it was set.
	Stamps  string
	peers   map[cluster.NodeID]string
	flags   map[cluster.NodeID]map[cluster.NodeID]string // the peers with which each node is always started
	sockets map[string]net.PacketConn                    // by the name of their server
	members map[cluster.NodeID]*process
	front   *transport.Endpoint
	clients map[cluster.NodeID]*transport.Replica
	cores   map[string]func() // each stops a front end
}

// Member is a node that runs or has run, and its process. Node is the incarnation at the time of
// the call that returned the Member: a replaced node gets another Node.
type Member struct {
	*node.Node
	*process
}

// process stands for one process of demsd. It continues when its node is replaced.
type process struct {
	current  atomic.Pointer[node.Node]
	killed   atomic.Bool
	endpoint *transport.Endpoint
	stop     context.CancelFunc
	done     chan struct{} // closed when run has returned
	err      error         // of run
}

// Done is closed when the node has ended. Then Err returns the cause.
func (p *process) Done() <-chan struct{} { return p.done }

// Err waits for the end of the node and returns the error of its Run.
func (p *process) Err() error {
	<-p.done
	return p.err
}

// New makes a cluster without starting its nodes.
func New(t testing.TB, config Config) *Cluster {
	t.Helper()
	config.Nodes = cmp.Or(config.Nodes, 3)
	c := newCluster(t, config)
	if !config.UDP {
		c.Network = faultnet.New(config.Seed)
	}
	for number := range config.Nodes {
		id := cluster.NodeID(fmt.Sprintf("n%d", number+1))
		c.peers[id] = string(id) + ":7000"
		if config.UDP {
			socket := c.listen("127.0.0.1:0")
			c.peers[id] = socket.LocalAddr().String()
			socket.Close()
		}
	}
	if err := transport.CreateAuthority(c.pki()); err != nil {
		t.Fatal(err)
	}
	c.front = c.Endpoint(transport.RoleFrontEnd, "fe1")
	for id := range c.peers {
		c.clients[id], c.flags[id] = c.front.Peer(id), c.peers
	}
	t.Cleanup(c.close)
	return c
}

func newCluster(t testing.TB, config Config) *Cluster {
	return &Cluster{
		t: t, config: config, dir: t.TempDir(), peers: make(map[cluster.NodeID]string),
		sockets: make(map[string]net.PacketConn), members: make(map[cluster.NodeID]*process),
		clients: make(map[cluster.NodeID]*transport.Replica),
		cores:   make(map[string]func()),
		flags:   make(map[cluster.NodeID]map[cluster.NodeID]string),
	}
}

// Start makes a cluster, starts all nodes and waits until they are ready.
func Start(t testing.TB, config Config) *Cluster {
	t.Helper()
	c := New(t, config)
	c.StartAll()
	return c
}

// StartAll starts all nodes, and waits until they are ready and have a leader.
func (c *Cluster) StartAll() {
	c.t.Helper()
	for _, id := range c.IDs() {
		c.StartNode(id)
	}
	for _, id := range c.IDs() {
		c.WaitReady(id)
	}
	c.WaitLeader()
}

// IDs returns the nodes' IDs in order.
func (c *Cluster) IDs() []cluster.NodeID { return slices.Sorted(maps.Keys(c.peers)) }

// Address returns a node's address in the network.
func (c *Cluster) Address(id cluster.NodeID) string { return c.peers[id] }

// Dir returns a node's data folder.
func (c *Cluster) Dir(id cluster.NodeID) string { return filepath.Join(c.dir, string(id)) }

// BackupStamp returns the backup stamp of the node or front end name, or "" without Stamps. Those with the same number,
// such as n1 and fe1, are on one server, and share it.
func (c *Cluster) BackupStamp(name string) string {
	if c.Stamps == "" {
		return ""
	}
	return filepath.Join(c.Stamps, "server"+strings.TrimLeftFunc(name, unicode.IsLetter))
}

func (c *Cluster) listen(address string) net.PacketConn {
	c.t.Helper()
	var socket net.PacketConn
	var err error
	if c.config.UDP {
		socket, err = net.ListenPacket("udp", address)
	} else {
		socket, err = c.Network.Listen(address)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return socket
}

func (c *Cluster) pki() string { return filepath.Join(c.dir, "pki") }

// Endpoint opens the endpoint of a node or front end. The caller closes it.
func (c *Cluster) Endpoint(role transport.Role, name string) *transport.Endpoint {
	c.t.Helper()
	if _, err := os.Stat(filepath.Join(c.pki(), name+".crt")); err != nil {
		if err := transport.Issue(c.pki(), c.pki(), role, name); err != nil {
			c.t.Fatal(err)
		}
	}
	credentials, err := transport.LoadCredentials(c.pki(), role, name)
	if err != nil {
		c.t.Fatal(err)
	}
	address := cmp.Or(c.peers[cluster.NodeID(name)], name+":7000")
	if c.config.UDP {
		address = cmp.Or(c.peers[cluster.NodeID(name)], "127.0.0.1:0")
	}
	c.sockets[name] = c.listen(address)
	peers := c.peers
	endpoint, err := transport.Listen(transport.Config{
		Credentials: credentials, PacketConn: c.sockets[name], Logger: c.logger(name),
		Faulty: role == transport.RoleNode, Nodes: c.IDs(),
		Resolve: func(id cluster.NodeID) (string, bool) {
			address, ok := peers[id]
			return address, ok
		},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return endpoint
}

func (c *Cluster) logger(name string) *slog.Logger {
	if c.config.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(c.config.Logger(name)).With("on", name)
}

// NodeConfig returns the configuration of a node, without an endpoint.
func (c *Cluster) NodeConfig(id cluster.NodeID) node.Config {
	config := node.DefaultConfig()
	config.ID = id
	config.DataDir = c.Dir(id)
	config.Peers = c.flags[id]
	config.BackupStamp = c.BackupStamp(string(id))
	config.Cities = dems.DefaultCities()
	config.Version, config.Logger = "test", c.logger(string(id))
	// Short, for the tests of elections. With the race detector on a busy machine, several nodes need virtual time.
	config.HeartbeatTimeout, config.LeaderLease = 250*time.Millisecond, 250*time.Millisecond
	if c.config.Change != nil {
		c.config.Change(&config)
	}
	return config
}

// StartNode starts a node that is not running and returns it.
func (c *Cluster) StartNode(id cluster.NodeID) *Member {
	c.t.Helper()
	member, err := c.TryStartNode(id)
	if err != nil {
		c.t.Fatalf("start %s: %v", id, err)
	}
	return member
}

// TryStartNode is StartNode for nodes that may refuse to start.
func (c *Cluster) TryStartNode(id cluster.NodeID) (*Member, error) {
	c.t.Helper()
	config := c.NodeConfig(id)
	config.Endpoint = c.Endpoint(transport.RoleNode, string(id))
	n, err := node.Open(c.t.Context(), config)
	if err != nil {
		return nil, errors.Join(err, config.Endpoint.Close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{endpoint: config.Endpoint, stop: cancel, done: make(chan struct{})}
	p.current.Store(n)
	go func() {
		p.err = p.run(ctx, config, c.config.Replaced)
		close(p.done)
	}()
	c.members[id] = p
	return &Member{n, p}, nil
}

// run runs a node. It empties and reopens a node that is replaced, like demsd.
func (p *process) run(ctx context.Context, config node.Config, removed func(*node.Replaced)) error {
	for {
		err := p.current.Load().Run(ctx)
		replaced, ok := errors.AsType[*node.Replaced](err)
		reopens := ok || errors.Is(err, node.ErrAdmitted) || errors.Is(err, node.ErrStuck)
		if !reopens || p.killed.Load() {
			return err
		}
		if ok && removed != nil {
			removed(replaced)
		}
		if ok {
			if err := node.Empty(ctx, config, replaced); err != nil {
				return err
			}
		}
		n, err := node.Open(ctx, config)
		if err != nil {
			return err
		}
		p.current.Store(n)
		if p.killed.Load() {
			n.Kill()
		}
	}
}

// Serve replaces the handler of the node's endpoint, until the node is replaced or ends.
func (p *process) Serve(handler transport.Handler) { p.endpoint.Serve(handler) }

// Kill ends the node like a crash.
func (m *Member) Kill() {
	m.killed.Store(true)
	m.current.Load().Kill()
}

// Unplug closes the socket of a node that was killed, so that it sends nothing as it ends.
func (c *Cluster) Unplug(id cluster.NodeID) { c.sockets[string(id)].Close() }

// Node returns a node that was started.
func (c *Cluster) Node(id cluster.NodeID) *Member {
	p := c.members[id]
	if p == nil {
		return nil
	}
	return &Member{p.current.Load(), p}
}

// StopNode stops a node cleanly.
func (c *Cluster) StopNode(id cluster.NodeID) {
	c.t.Helper()
	if err := c.DropNode(id); err != nil {
		c.t.Errorf("stop %s: %v", id, err)
	}
}

// KillNode ends a node like SIGKILL.
func (c *Cluster) KillNode(id cluster.NodeID) {
	c.t.Helper()
	c.Node(id).Kill()
	if err := c.DropNode(id); !errors.Is(err, node.ErrKilled) {
		c.t.Errorf("kill %s: %v", id, err)
	}
}

// DropNode ends a node, if it has not ended by itself, and returns the error of its Run.
func (c *Cluster) DropNode(id cluster.NodeID) error {
	member := c.members[id]
	if member == nil {
		return nil
	}
	delete(c.members, id)
	member.stop()
	err := member.Err()
	return errors.Join(err, member.endpoint.Close())
}

// Replica returns a front end's client of a node.
func (c *Cluster) Replica(id cluster.NodeID) *transport.Replica { return c.clients[id] }

func (c *Cluster) close() {
	c.stop()
	if c.Network != nil {
		c.Network.Close()
	}
}

func (c *Cluster) stop() {
	for _, member := range c.members { // stops all before it waits for each
		member.stop()
	}
	for _, id := range c.IDs() {
		if err := c.DropNode(id); err != nil && !errors.Is(err, node.ErrKilled) {
			c.t.Errorf("%s: %v", id, err)
		}
	}
	for _, client := range c.clients {
		client.Close()
	}
	if err := c.front.Close(); err != nil {
		c.t.Error(err)
	}
}
