package cluster

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/internal/feature"
)

// Level is a feature level. Each level defines the exact behaviour of the state machine, so that nodes of different
// versions compute the same results. A cluster's level is part of its replicated state, and can only be raised.
type Level uint8

// The levels.
const (
	Level1 Level = 1 // exactly the behaviour and formats of version 0.1.0
	Level2 Level = 2 // the cluster has an ID, and its nodes and cities can change; version 0.2.0
	Level3 Level = 3 // orders, tickets, categories and check-in; custom IDs and types; any number of event details
	Level4 Level = 4 // numbered seats, and tickets that can be moved and replaced
	Level5 Level = 5 // parties are seated together; tickets can change seats; commands that hit a bug are skipped
	Level6 Level = 6 // commands that hang are skipped; automatic capacities; drawings in seating plans
	Level7 Level = 7 // ticket types; events that are over can be archived, and are not for sale
	Level8 Level = 8 // sales close when an event ends; orders may exceed seatsPerCustomer; ticket search
	Level9 Level = 9 // doors work offline; one rule for the end of an event; a restore skips ticket numbers

	Level10 Level = 10 // the results of reads stay out of the state
	Level11 Level = 11 // removals, capacities, postponements and waiting lists keep what guests have

	// Floor is the lowest level at which a cluster serves clients. The leader raises a cluster that is below it.
	Floor Level = feature.Floor
	// MaxLevel is the highest level that this binary supports.
	MaxLevel = Level11
)

// UpgradeStep is the advice for servers whose versions cannot run together, because the cluster is below Floor.
const UpgradeStep = "stop all servers, install this version on each, and then start them again"

// TooOldAdvice is the advice about one server whose version does not support Floor. Whoever meets that server may not
// know the cluster's level, and a cluster that has been raised needs no pause.
const TooOldAdvice = "install this version on that server; only if the cluster has not reached that level, " + UpgradeStep

// ID is a random value that identifies a cluster. It distinguishes clusters whose nodes have the same names and
// certificates, such as a cluster and its restored copy. The ID is zero on a server that has not learned its cluster's
// ID yet, and in every cluster at level 1.
type ID [16]byte

// IsZero reports whether id is the zero ID.
func (id ID) IsZero() bool { return id == ID{} }

// String returns the ID in hexadecimal digits.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	decoded, err := hex.DecodeString(string(text))
	if err != nil || len(decoded) != len(id) {
		return fmt.Errorf("cluster ID %.40q: it has %d hexadecimal digits", text, 2*len(id))
	}

	*id = ID(decoded)
	return nil
}

// Phase is the stage that a node's membership has reached:
//
//	Joining ── becomes a voter ──► Joined ── removal requested ──► Leaving ── is out of Raft ──► Removed
//
// A joining node can also start leaving, and a leaving node can be added again. Replacing a faulty node changes its
// Condition, not its phase.
type Phase string

// The phases.
const (
	Joining Phase = "joining"
	Joined  Phase = "joined"
	Leaving Phase = "leaving"
	Removed Phase = "removed" // permanently: the node's ID is never used again
)

// Site is a node's record in the topology.
type Site struct {
	Node    NodeID `json:"id"`
	Phase   Phase  `json:"phase"`
	Address string `json:"address"` // HOST:PORT (UDP)
	// First is the address with which the node was added. After the node has moved, the servers' flags may still
	// contain that address, and First lets them recognise it as outdated.
	First string `json:"firstAddress"`
}

// Topology is the replicated description of a cluster: its feature level, ID, nodes and cities. A cluster at level 1
// has the zero Topology. A topology is never modified in place, so copies may share Sites.
type Topology struct {
	Level   Level  `json:"level"`
	Cluster ID     `json:"cluster"` // zero in a restored cluster until its first leader has chosen one
	Index   uint64 `json:"index"`   // of the last entry that changed the topology or the Raft configuration
	Sites   []Site `json:"nodes"`   // sorted by node ID
	Cities  string `json:"cities"`  // formatted by dems.Cities.String
	// FirstCities are the cities that the cluster had at the beginning of its log. A node that applies the log from the
	// beginning, without a Raft snapshot, starts with them.
	FirstCities string `json:"firstCities"`
	// LossAccepted is zero until an operator accepts the loss of changes after a rollback. Lost data from up to that time
	// then no longer stops sales.
	LossAccepted time.Time `json:"lossAccepted,omitzero"`
}

// HasID reports whether the cluster has been assigned its ID, which also sets Sites. The level does not imply this: a
// restored cluster starts at the level of its backup, but has no ID until its first leader assigns one.
func (t Topology) HasID() bool { return !t.Cluster.IsZero() }

// Site returns the site of the node id, or the zero Site if there is none.
func (t *Topology) Site(id NodeID) Site {
	for _, site := range t.Sites {
		if site.Node == id {
			return site
		}
	}
	return Site{}
}

// Nodes returns the sorted IDs of the nodes that are in any of phases.
func (t *Topology) Nodes(phases ...Phase) []NodeID {
	var ids []NodeID
	for _, site := range t.Sites {
		if slices.Contains(phases, site.Phase) {
			ids = append(ids, site.Node)
		}
	}
	return ids
}

// Equal reports whether two topologies are the same.
func (t *Topology) Equal(other *Topology) bool {
	return t.Level == other.Level && t.Cluster == other.Cluster && t.Index == other.Index &&
		t.Cities == other.Cities && t.FirstCities == other.FirstCities && slices.Equal(t.Sites, other.Sites) &&
		t.LossAccepted.Equal(other.LossAccepted)
}

// TopologyFields encodes or decodes a topology, in Raft snapshots and node statuses.
func TopologyFields(c *Codec, t *Topology) {
	Byte(c, &t.Level)
	c.Fixed(t.Cluster[:])
	c.Uint(&t.Index)
	List(c, &t.Sites, MaxRegistrations, 1, siteFields)
	Text(c, &t.Cities, dems.MaxCitiesBytes)
	Text(c, &t.FirstCities, dems.MaxCitiesBytes)

	// Stored data has no protocol. An older server must be able to decode the topology, to learn that it lacks the level.
	isUnderstood := c.Protocol == 0 || feature.Has(c.Protocol, feature.AcceptedLoss)
	if isUnderstood && feature.Has(t.Level, feature.AcceptedLoss) {
		isAccepted := !t.LossAccepted.IsZero()
		c.Flag(&isAccepted)
		if isAccepted {
			c.Time(&t.LossAccepted)
			c.Check(!t.LossAccepted.IsZero(), "an accepted loss without a time")
		}
	}
}

func siteFields(c *Codec, site *Site) {
	c.Node(&site.Node)
	Text(c, &site.Phase, MaxNameBytes)
	c.Check(slices.Contains([]Phase{Joining, Joined, Leaving, Removed}, site.Phase), "unknown phase")
	Text(c, &site.Address, MaxNameBytes)
	Text(c, &site.First, MaxNameBytes)
}

// Directory gives a node access to the other nodes of its cluster. From feature level 2 on, that set can change while
// the node runs. Its methods are safe for concurrent use.
type Directory interface {
	// Peers returns the sorted IDs of the other nodes, and a channel that is closed when that list changes.
	Peers() (ids []NodeID, changed <-chan struct{})
	// Peer returns a client for the node id, or nil if it is not a peer.
	Peer(id NodeID) Replica
	// Topology returns the newest topology that the node has stored.
	Topology() Topology
}
