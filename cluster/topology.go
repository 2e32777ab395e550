package cluster

import (
	"encoding/hex"
	"fmt"
	"slices"

	"dems"
)

// Level names one exact behaviour of the state machine. It is replicated state, and only rises.
type Level uint8

// The levels.
const (
	Level1 Level = 1 // version 0.1.0, byte for byte
	Level2 Level = 2 // the cluster has an ID, and its nodes and cities can change; version 0.2.0
	Level3 Level = 3 // orders, tickets, categories and check-in; custom IDs and types; any number of event details
	Level4 Level = 4 // numbered seats, and tickets that can be moved and replaced
	Level5 Level = 5 // parties stay together, tickets change places, and a command that meets a bug is refused
	Level6 Level = 6 // a command that hangs is refused, capacities are stated or follow, and plans have drawings
	Level7 Level = 7 // ticket types; events that are over can be archived, and are not for sale
	Level8 Level = 8 // sales close when an event ends, orders over the limit, and searches for tickets

	// MaxLevel is the highest level that this program knows.
	MaxLevel = Level8
)

// ID tells clusters apart that have the same names and certificates. It is random. The zero ID is
// that of a server that does not know its cluster yet, and of every cluster at level 1.
type ID [16]byte

// IsZero reports whether the ID names no cluster.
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

// Phase says where a node stands between its addition and its removal:
//
//	Joining ── becomes a voter ──► Joined ── remove ──► Leaving ── is no member ──► Removed
//
// A joining node can leave, too, and a leaving one can be added again. A replacement changes a
// node's Condition, not its phase.
type Phase string

// The phases.
const (
	Joining Phase = "joining"
	Joined  Phase = "joined"
	Leaving Phase = "leaving"
	Removed Phase = "removed" // for good: its ID is never used again
)

// Site is a node of the topology.
type Site struct {
	Node    NodeID `json:"id"`
	Phase   Phase  `json:"phase"`
	Address string `json:"address"`      // HOST:PORT (UDP)
	First   string `json:"firstAddress"` // its address before any move, which old flags still name
}

// Topology is what operators have made of a cluster: its level, nodes and cities. A cluster at
// level 1 has the zero Topology. A topology is never changed in place, so copies may share Sites.
type Topology struct {
	Level   Level  `json:"level"`
	Cluster ID     `json:"cluster"` // zero in a restored cluster until its first leader has chosen one
	Index   uint64 `json:"index"`   // of the last entry that changed it or the members
	Sites   []Site `json:"nodes"`   // in the order of their IDs
	Cities  string `json:"cities"`  // as dems.Cities.String
	// FirstCities are the cities with which a node that has no snapshot begins to apply the log.
	FirstCities string `json:"firstCities"`
}

// HasID reports whether the cluster has got its ID, and with it the sites of its nodes. That is a step
// of its own: a restored cluster has the level of its backup before.
func (t Topology) HasID() bool { return !t.Cluster.IsZero() }

// Site returns the site of a node, or the zero Site.
func (t *Topology) Site(id NodeID) Site {
	for _, site := range t.Sites {
		if site.Node == id {
			return site
		}
	}
	return Site{}
}

// Nodes returns the IDs of the nodes in some phases, in order.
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
		t.Cities == other.Cities && t.FirstCities == other.FirstCities && slices.Equal(t.Sites, other.Sites)
}

// TopologyFields are those of a topology, in snapshots and statuses.
func TopologyFields(c *Codec, t *Topology) {
	Byte(c, &t.Level)
	c.Fixed(t.Cluster[:])
	c.Uint(&t.Index)
	List(c, &t.Sites, MaxRegistrations, 1, siteFields)
	Text(c, &t.Cities, dems.MaxCitiesBytes)
	Text(c, &t.FirstCities, dems.MaxCitiesBytes)
}

func siteFields(c *Codec, site *Site) {
	c.Node(&site.Node)
	Text(c, &site.Phase, MaxNameBytes)
	c.Check(slices.Contains([]Phase{Joining, Joined, Leaving, Removed}, site.Phase), "unknown phase")
	Text(c, &site.Address, MaxNameBytes)
	Text(c, &site.First, MaxNameBytes)
}

// Directory is a node's view of the other nodes, which change from level 2 on. Its methods are safe
// for concurrent use.
type Directory interface {
	// Peers returns the other nodes in order. Changed is closed when they are no longer the same.
	Peers() (ids []NodeID, changed <-chan struct{})
	// Peer returns a client of one of them, or nil.
	Peer(id NodeID) Replica
	// Topology returns the newest topology that the node has stored.
	Topology() Topology
}
