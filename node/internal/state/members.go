package state

import (
	"sync/atomic"

	"dems/node/election"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// configurations holds the Raft configurations that this node knows. It is safe for concurrent use.
type configurations struct {
	applied knownConfiguration // the last that was applied
	logged  knownConfiguration // the last one in the Raft log when the node started; it may never be committed
}

// newest chooses between applied, the last applied configuration, and c.logged. ready says whether the node has caught
// up since its start. Until then it is replaying its log, so applied may be long outdated. Afterwards, a logged
// configuration that is still not applied may never have been committed, and is ignored.
func (c *configurations) newest(applied quorum.Configuration, ready bool) quorum.Configuration {
	logged := c.logged.get()
	if applied.Index == 0 { // the node has not applied any configuration yet
		return logged
	}
	if !ready && logged.Index > applied.Index {
		return logged
	}
	return applied
}

// knownConfiguration holds a configuration for concurrent use. Until one is set, get returns the zero configuration.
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
