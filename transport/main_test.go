package transport

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"dems"
	"dems/cluster"

	"go.uber.org/goleak"
)

// authority is the directory with one cluster's certificates, for the nodes n1 to n3 and the front end fe1. Generating
// keys is slow, so the tests that do not modify it share it.
var authority string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "dems-transport-")
	if err != nil {
		panic(err)
	}
	authority = dir
	if err := issueAll(dir); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		os.RemoveAll(dir)
		os.Exit(code)
	}))
}

func issueAll(dir string) error {
	if err := CreateAuthority(dir); err != nil {
		return err
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		if err := Issue(dir, dir, RoleNode, node); err != nil {
			return err
		}
	}
	return Issue(dir, dir, RoleFrontEnd, "fe1")
}

// credentials loads one server's credentials. A name that begins with fe is a front end's.
func credentials(t testing.TB, dir, name string) *Credentials {
	t.Helper()
	role := RoleNode
	if name[:2] == "fe" {
		role = RoleFrontEnd
	}
	loaded, err := LoadCredentials(dir, role, name)
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

// udp opens a UDP socket on the loopback; "" is a free port.
func udp(t testing.TB, address string) net.PacketConn {
	t.Helper()
	if address == "" {
		address = "127.0.0.1:0"
	}
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	return socket
}

// start opens an endpoint that the test closes in the end. Defaults are UDP, certificates for name,
// and timeouts that a busy machine does not reach.
func start(t testing.TB, name string, config Config) *Endpoint {
	t.Helper()
	if config.Credentials == nil {
		config.Credentials = credentials(t, authority, name)
	}
	if config.PacketConn == nil {
		config.PacketConn = udp(t, "")
	}
	if config.DialTimeout == 0 {
		config.DialTimeout = 30 * time.Second
	}
	if config.IdleTimeout == 0 {
		config.IdleTimeout = 30 * time.Second
	}
	endpoint, err := Listen(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { endpoint.Close() })
	return endpoint
}

// abort stops an endpoint as if its process were killed, without notifying its peers.
func (e *Endpoint) abort() {
	e.transport.Close()
	e.Close()
}

// pair returns an endpoint of n1 that is served by a stub, and the front end's client of it.
func pair(t testing.TB, stub *stub) (*Endpoint, *Replica) {
	t.Helper()
	node := start(t, "n1", Config{})
	node.Serve(stub)
	frontEnd := start(t, "fe1", Config{})
	return node, frontEnd.Replica(node.Addr().String())
}

// stub is a handler with the given methods. The others panic.
type stub struct {
	Handler

	propose   func(context.Context, []byte) (cluster.BatchReply, error)
	query     func(context.Context, cluster.QueryBatch) (cluster.QueryReply, error)
	votes     func(context.Context, uint64, func([]cluster.Vote) error) error
	results   func(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
	status    func(context.Context) (cluster.NodeStatus, error)
	readIndex func(context.Context) (uint64, error)
	cityLog   func(context.Context, dems.City, uint64, int) (cluster.CityLogPage, error)
	transfer  func(context.Context, cluster.NodeID) error
	report    func(context.Context, cluster.Report) error
	suspect   func(context.Context, cluster.Suspicion) (cluster.Opinion, error)
	stateAt   func(context.Context, uint64) (cluster.Digest, error)
	replace   func(context.Context, cluster.NodeID) error
	inject    func(context.Context, cluster.Fault) error
	backup    func(context.Context, uint64, func(cluster.BackupPart) error) error
}

func (s *stub) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	return s.propose(ctx, entry)
}

func (s *stub) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	return s.query(ctx, batch)
}

func (s *stub) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	return s.votes(ctx, session, send)
}

func (s *stub) Results(ctx context.Context, session, batch uint64) (cluster.BatchReply, error) {
	return s.results(ctx, session, batch)
}

func (s *stub) Status(ctx context.Context) (cluster.NodeStatus, error) { return s.status(ctx) }

func (s *stub) ReadIndex(ctx context.Context) (uint64, error) { return s.readIndex(ctx) }

func (s *stub) CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error) {
	return s.cityLog(ctx, city, first, maxBytes)
}

func (s *stub) Transfer(ctx context.Context, to cluster.NodeID) error { return s.transfer(ctx, to) }

func (s *stub) Report(ctx context.Context, report cluster.Report) error { return s.report(ctx, report) }

func (s *stub) Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error) {
	return s.suspect(ctx, suspicion)
}

func (s *stub) StateAt(ctx context.Context, index uint64) (cluster.Digest, error) {
	return s.stateAt(ctx, index)
}

func (s *stub) Replace(ctx context.Context, id cluster.NodeID) error { return s.replace(ctx, id) }

func (s *stub) Inject(ctx context.Context, fault cluster.Fault) error { return s.inject(ctx, fault) }

func (s *stub) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	return s.backup(ctx, minIndex, send)
}

// echo answers a proposal with what was proposed.
func echo(_ context.Context, entry []byte) (cluster.BatchReply, error) {
	return cluster.BatchReply{Results: entry}, nil
}

// byName resolves nodes in a lab, where their IDs are their addresses.
func byName(id cluster.NodeID) (string, bool) { return string(id), true }
