package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/stored/startcheck"
	"dems/node/election"
	"dems/node/internal/directory"
	"dems/transport"

	"github.com/prometheus/client_golang/prometheus"
)

// MinCityLogBytes is the least Config.CityLogBytes: each of a city's two files holds some records.
const MinCityLogBytes = 2 << 10

// Config says which node to run and how. DefaultConfig returns the defaults of all settings.
type Config struct {
	ID      cluster.NodeID
	DataDir string                    // made if it is not there; no other process may use it
	Peers   map[cluster.NodeID]string // founders or first contacts, and this node, each with its HOST:PORT (UDP)
	Cities  dems.Cities               // of a new cluster; the same on all its founders
	// Level is the highest level at which a cluster that this node founds begins. Default: cluster.MaxLevel.
	Level cluster.Level
	// MembersFile records the members, and that the cluster exists. It belongs outside DataDir. While it is there, the
	// node founds no empty cluster. Default: none.
	MembersFile string
	// Endpoint is the node's socket. Run serves it. The caller closes it after Run has returned.
	Endpoint *transport.Endpoint
	Version  string                // of the program, to register
	Logger   *slog.Logger          // nil: silent
	Metrics  prometheus.Registerer // nil: no metrics

	election.Settings

	// CityLogBytes bounds the rendered log files of each city, from level 2 on. Default, also for 0: 1 GiB.
	CityLogBytes int64
	// NoCityLogs makes the node write neither those files nor the logs of reads. Files that exist stay as
	// they are. At level 1 the city logs are replicated data, and the node writes them nevertheless.
	NoCityLogs bool

	// Verifier checks the tokens of people who administer the cluster. The caller runs it. Danger:
	// with nil nobody is checked, which is for tests.
	Verifier *access.Verifier
	// EnableFaults lets drills make the node misbehave (Inject). Danger: never where data matters.
	EnableFaults bool
	// RecordCrashes has Go's report of a fatal error written into the data folder, so that an entry which crashes the
	// process makes the node stuck. Danger: it is for one node of a process only.
	RecordCrashes bool
	// StartChecks repeat what the caller has loaded before Open. The node runs them once a minute, together with the
	// checks of its data folder, and reports cannot_restart if one fails.
	StartChecks []startcheck.Check

	// The rest has good defaults; only tests change it.

	// MaxProposals is how many proposals may be in flight, and how many more may be on their way to
	// another leader. The node refuses the rest as not applied. Default 128.
	MaxProposals int
	// MaxQueries is how many query calls may wait for the state that they need. The node refuses
	// the rest as not ready. Default 1,024.
	MaxQueries int
	// AuditInterval is how often the node compares its state with its digest in the background, to
	// find memory that changed by itself. Default 5 s. It is longer for large states: audits take
	// at most half a percent of one processor.
	AuditInterval time.Duration
	Hooks
}

// Hooks let tests watch a node and interfere with it.
type Hooks struct {
	// ShortOf returns what is nearly used up, "disk" or "memory", else "". Nil: the node looks at
	// the machine.
	ShortOf func() string
	// Now is the node's clock, which may be wrong. Nil: time.Now.
	Now func() time.Time
	// LoadZone is the node's tz database, which may be wrong. Nil: time.LoadLocation.
	LoadZone func(name string) (*time.Location, error)
	// Failpoint is called at each step of a replacement with the step's name. It may block. Nil:
	// nothing.
	Failpoint func(step string)
	// Applying is called before every entry. It may block until ctx ends, as a state machine that hangs does. Nil:
	// nothing.
	Applying func(ctx context.Context, index uint64)
	// Halfway is called when a command has made its changes. It may panic or hang, as a bug does. Nil: only a drill
	// does that.
	Halfway func(*dems.Command)
	// Applied is called with every entry that the node applies, before anybody can learn of it. The
	// node applies nothing else until Applied returns. Nil: nothing.
	Applied func(AppliedEntry)
	// Writing is called before each write to the Raft log. It may block, as a slow disk does. Nil: nothing.
	Writing func()
}

// AppliedEntry is an entry of the log as one node has applied it.
type AppliedEntry struct {
	Incarnation uint64 // of the node
	Index       uint64
	Data        []byte           // encoded by cluster.AppendEntry; nil for a configuration
	Members     []cluster.Member // of a configuration only
	Appended    time.Time        // of a configuration only
	State       cluster.Digest   // of the node's state after the entry
	Refusal     cluster.Refusal  // zero unless a command of the entry was refused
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
		return fmt.Errorf("level %d: this version supports feature levels 1 to %d", c.Level, cluster.MaxLevel)
	case c.Endpoint == nil:
		return errors.New("an endpoint is needed")
	case len(c.Version) > cluster.MaxNameBytes:
		return fmt.Errorf("the version has at most %d bytes", cluster.MaxNameBytes)
	case c.CityLogBytes != 0 && c.CityLogBytes < MinCityLogBytes:
		return fmt.Errorf("a city log needs at least %d bytes", MinCityLogBytes)
	case c.NoCityLogs && !feature.Has(cmp.Or(c.Level, cluster.MaxLevel), feature.History):
		return errors.New("at level 1 the city logs are replicated data, so a node cannot run without them")
	case c.AuditInterval <= 0:
		return errors.New("every timeout and interval must be positive")
	case min(c.MaxProposals, c.MaxQueries) <= 0:
		return errors.New("every limit must be positive")
	}
	return c.Settings.Validate()
}

func (c *Config) flags() directory.Flags { return directory.Flags{Self: c.ID, Peers: c.Peers} }

// revoke closes the connections and refuses the tokens that were revoked.
func (c *Config) revoke(void map[string]time.Time) {
	c.Endpoint.Revoke(void)
	if c.Verifier != nil {
		c.Verifier.SetRevocations(void)
	}
}
