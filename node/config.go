package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/stored/startcheck"
	"dems/node/election"
	"dems/node/internal/directory"
	"dems/transport"

	"github.com/prometheus/client_golang/prometheus"
)

// MinCityLogBytes is the minimum of Config.CityLogBytes. The limit is shared by a city's current and previous log file,
// and each must have room for a few records.
const MinCityLogBytes = 2 << 10

// Config specifies which node to run and how. DefaultConfig returns the defaults of all settings.
type Config struct {
	ID      cluster.NodeID
	DataDir string // created if it is missing; no other process may use it
	// Peers maps nodes, including this one, to their UDP addresses (HOST:PORT). For a new cluster, it lists the initial
	// nodes. For an existing cluster, it lists the nodes to contact first.
	Peers  map[cluster.NodeID]string
	Cities dems.Cities // for bootstrapping a cluster; must be the same on all initial nodes
	// Level is the highest feature level at which this node allows a new cluster to start, and to which it lets the
	// cluster raise itself. Default: cluster.MaxLevel. With a lower level than cluster.Floor, a new cluster starts at
	// cluster.Floor, and no raise is held back.
	Level cluster.Level
	// MembersFile is the path of a file in which the node records the members of its cluster. It must be outside
	// DataDir: if the data is lost, the file stops the node from bootstrapping an empty cluster. Default: none.
	MembersFile string
	// BackupStamp is the path of the stamp of the server's backup jobs; see package backupjob. The files beside it show
	// whether the cluster was rolled back. Default: none.
	BackupStamp string
	// Endpoint is the node's socket. Run serves it. The caller closes it after Run has returned.
	Endpoint *transport.Endpoint
	Version  string                // of the binary; the node publishes it in the cluster's registry
	Logger   *slog.Logger          // nil: silent
	Metrics  prometheus.Registerer // nil: no metrics

	election.Settings

	// CityLogBytes limits the size of each city's log files, which are generated from the history.
	// Default, also for 0: 1 GiB.
	CityLogBytes int64
	// NoCityLogs stops the node from writing city logs, including the logs of reads. Existing files are left alone. The
	// records of level 1 are replicated data, so the node still stores those.
	NoCityLogs bool

	// Verifier checks the tokens of people who administer the cluster. The caller must run it. Danger: if it is nil, no
	// token is checked. That is meant for tests.
	Verifier *access.Verifier
	// EnableFaults allows failure drills to make the node misbehave (see Inject). Danger: never set it where the data
	// matters.
	EnableFaults bool
	// RecordCrashes makes the Go runtime write its report of a fatal error to the data directory. After a restart, the
	// node can then recognise an entry that keeps crashing it, and reports that it is stuck instead of trying again.
	// Danger: the setting affects the whole process, so only one node in a process may use it.
	RecordCrashes bool
	// StartChecks load the files again that the caller needed before Open, to find out whether a restart would work.
	// The node runs them once a minute, together with the checks of its data directory, and reports cannot_restart if
	// one fails.
	StartChecks []startcheck.Check

	// The remaining fields have good defaults, and only tests change them.

	// MaxProposals limits the proposals in flight, and separately those that the node is forwarding to the leader.
	// Additional ones fail with cluster.NotApplied. Default 128.
	MaxProposals int
	// MaxQueries limits the query calls that may wait until the node has applied the index that they need. Additional
	// ones fail with cluster.NotReady. Default 1,024.
	MaxQueries int
	// AuditInterval is how often the node checks its state and its indexes in the background, to detect bugs and corrupted
	// memory. Default 5 s. For a large state the interval is longer, so that audits use at most half a percent of one
	// processor.
	AuditInterval time.Duration
	// RaiseDelay is how long the node waits before it lets the cluster raise itself above the floor. Default, also for
	// 0: quorum.RaiseDelay.
	RaiseDelay time.Duration
	Hooks
}

// Hooks let tests watch a node and interfere with it.
type Hooks struct {
	// ShortOf returns the resource that is nearly used up: "disk", "memory" or "". If it is nil, the node measures the
	// machine's resources.
	ShortOf func() string
	// Now is the node's clock, which may be wrong. Nil: time.Now.
	Now func() time.Time
	// LoadZone is the node's time zone database, which may be wrong. Nil: that of the machine.
	LoadZone func(name string) (*time.Location, error)
	// Failpoint is called at each step of a replacement, and of rewriting the Raft log, with the step's name. It may block,
	// and may be nil.
	Failpoint func(step string)
	// Proposing is called on the leader before it appends an entry. To simulate a faulty leader, it may block until ctx
	// ends, or return an error, which rejects the entry. It may be nil.
	Proposing func(ctx context.Context, entry []byte) error
	// Complains makes the node tell its peers that it complains about its leader, for as long as it returns true. It may
	// be nil.
	Complains func() bool
	// Applying is called before each entry is applied. To simulate a state machine that hangs, it may block until ctx
	// ends. It may be nil.
	Applying func(ctx context.Context, index uint64)
	// Halfway is called during a command, after the command has changed the state. To simulate a bug, it may panic or
	// hang. If it is nil and EnableFaults is set, failure drills use this hook.
	Halfway func(*dems.Command)
	// Applied is called with every entry that the node applies, before any other server can learn the result. The node
	// applies nothing else until Applied returns. It may be nil.
	Applied func(AppliedEntry)
	// Writing is called before each write to the Raft log. To simulate a slow disk, it may block. It may be nil.
	Writing func()
	// Storing is called with the data of each entry, before and after the node stores it. To simulate faulty memory, it
	// may change data, immediately or later. It may be nil.
	Storing func(data []byte, isStored bool)
}

// AppliedEntry is an entry of the log as one node has applied it.
type AppliedEntry struct {
	Incarnation uint64 // of the node
	Index       uint64
	Data        []byte           // encoded by cluster.AppendEntry; nil for a Raft configuration
	Members     []cluster.Member // set only for a Raft configuration
	Appended    time.Time        // when the leader appended the entry; set only for a Raft configuration
	State       cluster.Digest   // of the node's state after the entry
	Refusal     cluster.Refusal  // the command that was skipped because it triggers a bug, or zero
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Settings:      election.DefaultSettings(),
		CityLogBytes:  1 << 30,
		MaxProposals:  128,
		MaxQueries:    1024,
		AuditInterval: 5 * time.Second,
	}
}

// Validate returns an error if the configuration is incomplete or a setting is out of range.
func (c *Config) Validate() error {
	if _, ok := c.Peers[c.ID]; !ok {
		return fmt.Errorf("the peers do not include node %s itself", c.ID)
	}
	for id, address := range c.Peers {
		if !cluster.ValidName(string(id)) || address == "" || len(address) > cluster.MaxNameBytes {
			return fmt.Errorf("peer %q at %q: an ID and HOST:PORT are needed", id, address)
		}
	}
	switch {
	case c.DataDir == "":
		return errors.New("a data directory is needed")
	case len(c.Cities) == 0 || len(c.Cities) > dems.MaxCities:
		return fmt.Errorf("%d cities: there must be 1 to %d", len(c.Cities), dems.MaxCities)
	case c.Level > cluster.MaxLevel:
		return fmt.Errorf("level %d: this version supports feature levels up to %d", c.Level, cluster.MaxLevel)
	case c.Endpoint == nil:
		return errors.New("an endpoint is needed")
	case len(c.Version) > cluster.MaxNameBytes:
		return fmt.Errorf("the version has at most %d bytes", cluster.MaxNameBytes)
	case c.CityLogBytes != 0 && c.CityLogBytes < MinCityLogBytes:
		return fmt.Errorf("a city log needs at least %d bytes", MinCityLogBytes)
	case c.AuditInterval <= 0 || c.RaiseDelay < 0:
		return errors.New("every timeout and interval must be positive")
	case min(c.MaxProposals, c.MaxQueries) <= 0:
		return errors.New("every limit must be positive")
	}
	return c.Settings.Validate()
}

// flags returns the settings of --id and --peers.
func (c *Config) flags() directory.Flags { return directory.Flags{Self: c.ID, Peers: c.Peers} }

// revoke closes the connections of revoked servers, and makes the verifier reject revoked tokens. void maps each
// revoked name to a time: all certificates and tokens that were issued to that name earlier are invalid.
func (c *Config) revoke(void map[string]time.Time) {
	c.Endpoint.Revoke(void)
	if c.Verifier != nil {
		c.Verifier.SetRevocations(void)
	}
}
