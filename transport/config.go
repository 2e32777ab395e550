package transport

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// Config says how an Endpoint behaves. Zero durations take the defaults given here.
type Config struct {
	Credentials *Credentials
	// PacketConn is the server's UDP socket. The Endpoint owns it: Close closes it, and so
	// does a Listen that fails. Another kind of socket needs a method ResolveAddr(address string)
	// (net.Addr, error) if its addresses are not UDP addresses. A node that cannot be reached from it
	// is also dialled from a fresh port; another kind needs OpenPort() (net.PacketConn, error) for that.
	PacketConn net.PacketConn
	// Resolve returns the address, HOST:PORT, of a node. Peer and RaftLayer need it. Nodes that it
	// does not know cannot open Raft streams.
	Resolve func(cluster.NodeID) (address string, ok bool)
	// Logger gets rare events: a broken socket, panics. Nil discards them.
	Logger *slog.Logger
	// Faulty lets Impair cut and slow the network, for drills.
	Faulty bool
	// Nodes are all nodes of the cluster. Impair needs them.
	Nodes []cluster.NodeID

	// The rest has good defaults; only tests change it.

	// DialTimeout bounds connecting, handshake included; default 2 s.
	DialTimeout time.Duration
	// PartTimeout bounds how long a client may take to read one message of a reply, a piece of a
	// backup for example; default 30 s. During a backup the node keeps a copy of what changes.
	PartTimeout time.Duration
	// IdleTimeout is the time without a packet after which a connection is dead; default 2 s. The
	// shorter one of both ends counts. Danger: a busy machine loses healthy connections if it is
	// much shorter.
	IdleTimeout time.Duration
}

// callTimeout bounds calls whose context has no deadline, except Votes and Backup.
const callTimeout = 10 * time.Second

// packetBytes is the size of the largest datagram sent. It is QUIC's minimum, and fits every IPv6
// path and the usual tunnels. Path MTU discovery is off because quic-go never lowers its estimate:
// when a route changes, large packets would be lost while keep-alives hold the connection open.
const packetBytes = 1200

// Limits on what comes in. Each is far above what a healthy cluster uses.
const (
	// maxFrontEndConnections is how many connections one front end may have; any more are closed.
	// It needs one, and maxAttempts and a detour while it dials.
	maxFrontEndConnections = 16
	// maxNodeConnections is the same for a node, which has several clients of each other one.
	maxNodeConnections = 128
	// maxStreams is how many calls and Raft streams one connection carries at once; more wait.
	maxStreams = 256
	// maxReplyBytes is the largest reply, in bytes.
	maxReplyBytes = cluster.MaxResultsBytes
	// maxRequestBytes is the largest request, in bytes: an entry or MaxQueries queries, and the
	// call.
	maxRequestBytes = cluster.MaxPlanEntryBytes + maxBearerBytes + 1024
	// maxBearerBytes is the longest bearer token that a call carries, in bytes. It is part of the
	// protocol. The longer tokens of identity providers never reach a node.
	maxBearerBytes = 8 << 10
	// maxPageBytes is the largest run of city log records that a client may ask for, in bytes.
	maxPageBytes = 16 << 20
	// maxPartBytes is the largest piece of a backup, in bytes.
	maxPartBytes = 4 << 20
	// maxErrorBytes is how much of the text of an error is sent, in bytes.
	maxErrorBytes = 1 << 10
	// maxTimeout is the longest time after which a call or a fault may end.
	maxTimeout = 24 * time.Hour
	// maxVotesPerMessage splits what is sent at once, so that a replay is read while it is sent.
	maxVotesPerMessage = 1024
	// receive windows, in bytes: an entry of the largest size never waits for the receiver.
	streamWindow, maxStreamWindow         = 1 << 20, 8 << 20
	connectionWindow, maxConnectionWindow = 4 << 20, 32 << 20
)

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Resolve == nil {
		c.Resolve = func(cluster.NodeID) (string, bool) { return "", false }
	}
	c.DialTimeout = cmp.Or(c.DialTimeout, 2*time.Second)
	c.PartTimeout = cmp.Or(c.PartTimeout, 30*time.Second)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 2*time.Second)
	return c
}

// quicConfig returns the configuration of connections that are accepted or dialled. Only the end
// that dialled sends keep-alives, and only the other end accepts streams.
func (c *Config) quicConfig(dialling bool) *quic.Config {
	config := &quic.Config{
		Versions:                       []quic.Version{quic.Version1},
		HandshakeIdleTimeout:           c.DialTimeout,
		MaxIdleTimeout:                 c.IdleTimeout,
		InitialStreamReceiveWindow:     streamWindow,
		MaxStreamReceiveWindow:         maxStreamWindow,
		InitialConnectionReceiveWindow: connectionWindow,
		MaxConnectionReceiveWindow:     maxConnectionWindow,
		MaxIncomingStreams:             maxStreams,
		MaxIncomingUniStreams:          -1,
		InitialPacketSize:              packetBytes,
		DisablePathMTUDiscovery:        true,
		EnableDatagrams:                true, // for keep-alives
	}
	if dialling {
		config.MaxIncomingStreams = -1
	}
	return config
}

// Gate is a cluster.Replica that is asked before each call. After an error the call is not carried
// out.
type Gate interface {
	cluster.Replica
	Admit(ctx context.Context, procedure string) error
}

// InjectProcedure is the name under which Gates learn of Inject.
const InjectProcedure = "inject"
