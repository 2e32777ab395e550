package transport

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/stored/logfile"

	"github.com/quic-go/quic-go"
)

// Config says how an Endpoint behaves. Zero durations take the defaults given here.
type Config struct {
	Credentials *Credentials
	// PacketConn is the server's UDP socket. The Endpoint owns it: Close closes it, and so does a Listen that fails.
	//
	// Other kinds of socket, such as those of a simulated network, may need two more methods. ResolveAddr(address
	// string) (net.Addr, error) is required if their addresses are not UDP addresses. OpenPort() (net.PacketConn,
	// error) opens a second socket on the same host, from which the endpoint dials a node that it cannot reach from the
	// first, or injects a network fault.
	PacketConn net.PacketConn
	// Resolve returns the address of a node, as HOST:PORT. Peer and RaftLayer need it. The endpoint rejects Raft
	// streams from nodes for which it returns false. Endpoint.SetCluster overrides it.
	Resolve func(cluster.NodeID) (address string, ok bool)
	// Logger receives rare events, such as a broken socket or a panic. If it is nil, they are discarded.
	Logger *slog.Logger
	// Faulty enables Endpoint.Impair, with which drills drop and delay datagrams.
	Faulty bool
	// Nodes are all nodes of the cluster. Impair needs them.
	Nodes []cluster.NodeID

	// Only tests change the remaining fields from their defaults.

	// DialTimeout bounds connecting, handshake included; default 2 s.
	DialTimeout time.Duration
	// PartTimeout bounds how long a client may take to read one message of a reply, such as a part of a backup; default
	// 30 s. A stalled backup must not last forever, because until it ends, the node keeps a copy of all data that
	// changes.
	PartTimeout time.Duration
	// IdleTimeout is the time without a packet after which a connection is considered dead; default 2 s. If the two
	// ends differ, the shorter time applies. With a much shorter time, a busy machine would lose healthy connections.
	IdleTimeout time.Duration
}

// callTimeout bounds calls whose context has no deadline. It does not apply to streaming calls, such as Votes and
// Backup.
const callTimeout = 10 * time.Second

// packetBytes is the size of the largest datagram sent. It is QUIC's minimum, and fits every IPv6
// path and the usual tunnels. Path MTU discovery is off because quic-go never lowers its estimate:
// when a route changes, large packets would be lost while keep-alives hold the connection open.
const packetBytes = 1200

// Limits on incoming connections and data. Each is far above what a healthy cluster uses.
const (
	// maxFrontEndConnections is the maximum number of connections from one front end; additional ones are closed. A
	// front end normally has one. While it dials, it can briefly have maxAttempts, plus one from another port (see
	// detour.go).
	maxFrontEndConnections = 16
	// maxNodeConnections is the same limit for a node. It is higher because a node has several clients for each peer,
	// each with its own connection.
	maxNodeConnections = 128
	// maxStreams is the maximum number of concurrent calls and Raft streams on one connection. Additional ones wait.
	maxStreams = 256
	// maxReplyBytes is the largest reply, in bytes.
	maxReplyBytes = cluster.MaxResultsBytes
	// maxRequestBytes is the largest request, in bytes. It has room for the request header and for either the largest
	// log entry or cluster.MaxQueries queries.
	maxRequestBytes = cluster.MaxPlanEntryBytes + maxBearerBytes + 1024
	// maxBearerBytes is the longest bearer token that a call carries, in bytes. It is part of the protocol. Tokens from
	// external identity providers can be longer, but those are never sent to a node.
	maxBearerBytes = 8 << 10
	// maxPageBytes is the largest page of a city log that a client may request, in bytes.
	maxPageBytes = 16 << 20
	// maxPartBytes is the largest piece of a backup, in bytes.
	maxPartBytes = 4 << 20
	// maxErrorBytes is how much of the text of an error is sent, in bytes.
	maxErrorBytes = 1 << 10
	// maxTimeout is the longest duration that a message can carry, such as the timeout of a call or the duration of a
	// fault.
	maxTimeout = 24 * time.Hour
	// maxVotesPerMessage is the maximum number of votes in one message. A long backlog is split into several, so that
	// the client can process the first votes while the rest is being sent.
	maxVotesPerMessage = 1024
	// The initial and maximum QUIC receive windows, in bytes. They are large so that sending a log entry does not have
	// to wait for flow control.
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

// quicConfig returns the QUIC configuration for a connection that this endpoint dials, or accepts if dialling is false.
// Only the dialling end opens streams and sends keep-alives.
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

// Handler has all calls that a node serves. Two of its parts are not in cluster.Replica, because their packages import
// package cluster.
type Handler interface {
	cluster.Replica
	lineage.Peer
	logfile.Source
}

// Gate is a Handler that can reject calls before they are carried out; see Endpoint.ServeGate. The endpoint first calls
// Admit with the name of the procedure. If Admit returns an error, the call fails with that error.
type Gate interface {
	Handler
	Admit(ctx context.Context, procedure string) error
}

// InjectProcedure is the procedure name that Gate.Admit receives for a call of Inject.
const InjectProcedure = "inject"
