//go:build linux

package harness

// These environment variables set the election timeout of a cluster's nodes.
const (
	// LongElectionTimeout keeps a busy machine from causing elections. A request still outlasts a failover.
	LongElectionTimeout = "DEMSD_ELECTION_TIMEOUT=2500ms"
	// DefaultElectionTimeout is for tests of failover, and for drills. They have to allow for an election at any time.
	DefaultElectionTimeout = "DEMSD_ELECTION_TIMEOUT="
)
