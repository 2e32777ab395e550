package election

import (
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// build is what a scenario runs on.
type build string

const (
	library   build = "library"   // hashicorp/raft with its own transport, and nothing of this package
	corrected build = "corrected" // a Member
)

// correction describes a workaround for a flaw in hashicorp/raft. file implements it. without and with are the outcomes
// of a scenario on the bare library and on a Member.
type correction struct{ file, without, with string }

// test runs scenario on both builds, each in virtual time. The scenario starts the bench, and describes the outcome.
func (c correction) test(t *testing.T, scenario func(*testing.T, *bench) string) {
	for _, on := range []build{library, corrected} {
		t.Run(string(on), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				switch got := scenario(t, newBench(t, on)); {
				case on == corrected && got != c.with:
					t.Errorf("the correction in %s does not work: got %q, want %q", c.file, got, c.with)
				case on == library && got == c.with:
					t.Errorf("hashicorp/raft no longer gives %q but %q; the correction in %s can go once all of "+
						"its tests say so", c.without, got, c.file)
				case on == library && got != c.without:
					t.Errorf("hashicorp/raft has changed: got %q, want %q; review %s", got, c.without, c.file)
				}
			})
		})
	}
}

// TestEveryCorrectionIsDocumented checks that each correction is listed in doc.go, and names a library function and
// tests that compare the library with it.
func TestEveryCorrectionIsDocumented(t *testing.T) {
	read := func(pattern string) map[string]string {
		names, _ := filepath.Glob(pattern) // the patterns are valid
		texts := make(map[string]string)
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			texts[name] = string(text)
		}
		return texts
	}
	overview := read("doc.go")["doc.go"]
	tests := strings.Join(slices.Collect(maps.Values(read("*_test.go"))), "\n")

	for file, text := range read("fix_*.go") {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		named := regexp.MustCompile(`(?m)^// Test: (.+)\.$`).FindStringSubmatch(text)
		if named == nil || !strings.Contains(text, "\n// Library: ") || !strings.Contains(overview, file) {
			t.Errorf(`%s needs the lines "Library:" and "Test:", and a line in doc.go`, file)
			continue
		}
		for test := range strings.SplitSeq(named[1], ", ") {
			_, body, _ := strings.Cut(tests, "\nfunc "+test+"(")
			if body, _, _ = strings.Cut(body, "\n}\n"); !strings.Contains(body, strconv.Quote(file)) {
				t.Errorf("%s names %s, which does not exist or does not test that file", file, test)
			}
		}
	}
}

// bench is a test bench with one real node, n1, in a cluster of three. The test plays the other two: it sends their
// requests through peer, and puppets can respond in their place. Before start, a test may change settings, state, log
// and snapshots.
type bench struct {
	*Member // on the library build it has only a raft field, so only methods that read Raft's state work
	t       *testing.T
	build   build
	network *network
	peer    *raft.NetworkTransport
	stop    func() // may be called more than once

	settings  Settings
	state     raft.FSM
	log       Log // is disk, unless the test wraps or replaces it
	disk      *disk
	snapshots raft.SnapshotStore
}

func newBench(t *testing.T, on build) *bench {
	b := &bench{
		t: t, build: on, network: newNetwork(t), settings: DefaultSettings(), state: &forwardOnly{},
		disk: &disk{InmemStore: foundedLog(t)}, snapshots: raft.NewInmemSnapshotStore(),
	}
	b.log = b.disk
	b.peer = b.network.transport("peer")
	return b
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// start starts the node, or restarts it after stop.
func (b *bench) start() {
	b.t.Helper()
	b.must(b.tryStart())
}

var errPanic = errors.New("panic")

// tryStart is like start, but returns an error, which is errPanic if Raft panics.
func (b *bench) tryStart() (err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	b.peer.CloseStreams()

	config, _, cancel := soleMemberConfig(b.t)
	config.Settings = b.settings
	if b.build == library {
		return b.startLibrary(&config, b.network.transport("n1"))
	}

	member, err := Start(config, b.state, b.log, b.snapshots, b.network.join("n1"))
	if err != nil {
		return err
	}
	b.Member = member
	b.stop = sync.OnceFunc(func() {
		cancel()
		member.Stop()
	})
	b.t.Cleanup(b.stop)
	return nil
}

// startLibrary starts a bare Raft, which schedules its own snapshots, on transport.
func (b *bench) startLibrary(config *Config, transport raft.Transport) error {
	settings := config.raftConfig()
	settings.SnapshotInterval, settings.SnapshotThreshold = config.SnapshotInterval, config.SnapshotThreshold
	running, err := raft.NewRaft(settings, b.state, b.log, b.log, b.snapshots, transport)
	if err != nil {
		return err
	}

	b.Member = &Member{raft: running}
	b.stop = sync.OnceFunc(func() { _ = running.Shutdown().Error() }) // always nil
	b.t.Cleanup(b.stop)
	return nil
}

// lead starts the node and two puppets, and waits until they have elected it.
func (b *bench) lead() (n2, n3 *puppet) {
	b.t.Helper()
	n2, n3 = b.network.puppet("n2"), b.network.puppet("n3")
	b.start()
	b.awaitElection()
	return n2, n3
}

func (b *bench) awaitElection() {
	b.t.Helper()
	time.Sleep(3 * b.settings.HeartbeatTimeout) // Raft campaigns after one to two timeouts
	if !b.IsLeader() {
		b.t.Fatal("n1 is not elected")
	}
}

// appendEntry has the leader append an entry, and waits until all goroutines are blocked. No virtual time passes.
func (b *bench) appendEntry() {
	b.raft.Apply([]byte("entry"), 0)
	synctest.Wait()
}

// network connects the transports of a bench in memory.
type network struct {
	t *testing.T

	mu      sync.Mutex
	layers  map[string]*pipes     // by node ID
	streams map[string][]net.Conn // by the ID of the node that was dialled
}

func newNetwork(t *testing.T) *network {
	n := &network{t: t, layers: make(map[string]*pipes), streams: make(map[string][]net.Conn)}
	t.Cleanup(func() {
		for _, id := range []string{"n1", "n2", "n3"} {
			n.breakStreams(id)
		}
		time.Sleep(time.Minute) // a synctest bubble must not end while goroutines sleep
	})
	return n
}

// join returns a new stream layer for the node id.
func (n *network) join(id string) raft.StreamLayer {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.layers[id] = newPipes(id)
	return endpoint{n.layers[id], n}
}

// transport returns the library's transport for the node id.
func (n *network) transport(id string) *raft.NetworkTransport {
	transport := raft.NewNetworkTransportWithLogger(n.join(id), raftConnections, messageTimeout, hclog.NewNullLogger())
	n.t.Cleanup(func() { _ = transport.Close() }) // always nil
	return transport
}

// breakStreams closes all streams to the node id, as its restart would.
func (n *network) breakStreams(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, stream := range n.streams[id] {
		_ = stream.Close() // always nil
	}
}

// endpoint is the stream layer of one node in a network.
type endpoint struct {
	*pipes
	network *network
}

// Dial accepts a node ID or a server ID as address.
func (e endpoint) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	id, _, _ := strings.Cut(string(address), ".") // a server ID includes the incarnation, as in n1.1
	client, server := net.Pipe()

	e.network.mu.Lock()
	to := e.network.layers[id]
	e.network.streams[id] = append(e.network.streams[id], client, server)
	e.network.mu.Unlock()
	if to == nil {
		return nil, net.ErrClosed
	}

	select {
	case to.incoming <- server:
		return client, nil
	case <-to.closed:
		return nil, net.ErrClosed
	}
}

// puppet plays a follower. It grants every vote, and accepts entries unless they leave a gap in its log.
type puppet struct {
	last atomic.Uint64 // the index at which its log ends
	hook atomic.Pointer[func(request any) error]
}

// A hook returns one of these errors to have the puppet fail a request, or respond to it with a rejection.
var (
	errDown     = errors.New("the node is down")
	errRejected = errors.New("rejected")
)

func (n *network) puppet(id string) *puppet {
	p, transport := new(puppet), n.transport(id)
	p.last.Store(1) // the bootstrap configuration
	p.intercept(func(any) error { return nil })

	stopped := make(chan struct{})
	n.t.Cleanup(func() { close(stopped) })
	go func() {
		for {
			select {
			case message := <-transport.Consumer():
				go func() { message.Respond(p.handle(message)) }()
			case <-stopped:
				return
			}
		}
	}()
	return p
}

// intercept has the puppet call hook before it handles each later request. Calls may be concurrent.
func (p *puppet) intercept(hook func(request any) error) { p.hook.Store(&hook) }

func (p *puppet) handle(message raft.RPC) (any, error) {
	if message.Reader != nil {
		_, _ = io.Copy(io.Discard, message.Reader) // after an error, the response fails too
	}
	err := (*p.hook.Load())(message.Command)
	if errors.Is(err, errDown) {
		return nil, err
	}

	switch request := message.Command.(type) {
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{Term: request.Term, Granted: err == nil}, nil
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{Term: request.Term, Granted: err == nil}, nil
	case *raft.InstallSnapshotRequest:
		p.last.Store(request.LastLogIndex)
		return &raft.InstallSnapshotResponse{Term: request.Term, Success: true}, nil
	case *raft.AppendEntriesRequest:
		last := p.last.Load()
		leavesGap := request.PrevLogEntry > last
		accepts := err == nil && !leavesGap
		if accepts && len(request.Entries) > 0 {
			p.last.Store(lastIndexOf(request))
		}
		return &raft.AppendEntriesResponse{
			Term: request.Term, LastLog: last, Success: accepts, NoRetryBackoff: leavesGap,
		}, nil
	}
	return nil, errDown
}

// entriesIn returns the entries in request, which may be of any kind.
func entriesIn(request any) []*raft.Log {
	if request, ok := request.(*raft.AppendEntriesRequest); ok {
		return request.Entries
	}
	return nil
}

func isHeartbeat(request any) bool {
	appending, ok := request.(*raft.AppendEntriesRequest)
	return ok && lastIndexOf(appending) == 0
}
