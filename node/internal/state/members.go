package state

import (
	"sync/atomic"

	"dems/node/election"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// configurations are the cluster's configurations that this node knows. They are safe for
// concurrent use.
type configurations struct {
	applied knownConfiguration // the last that was applied
	logged  knownConfiguration // the last in the log at the start, perhaps never committed
}

// newest returns the newest configuration that the node knows. Until the node is ready it replays
// its log, and the last configuration in the log is newer than the applied one.
func (c *configurations) newest(applied quorum.Configuration, ready bool) quorum.Configuration {
	logged := c.logged.get()
	if applied.Index == 0 { // it has applied none yet
		return logged
	}
	if !ready && logged.Index > applied.Index {
		return logged
	}
	return applied
}

// knownConfiguration is a configuration, or the empty one of index 0 while none is known.
type knownConfiguration struct {
	atomic.Pointer[quorum.Configuration]
}

func (k *knownConfiguration) set(index uint64, servers raft.Configuration) {
	k.Store(&quorum.Configuration{Index: index, Members: election.Members(servers)})
}

func (k *knownConfiguration) get() (known quorum.Configuration) {
	if held := k.Load(); held != nil {
		known = *held
	}
	return known
}
