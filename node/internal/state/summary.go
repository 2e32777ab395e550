package state

import (
	"slices"

	"dems/cluster"
	"dems/quorum"
)

// Summary is what the status of a node shows of its state.
type Summary struct {
	Index          uint64
	Digest         cluster.Digest
	MemberStatuses []cluster.MemberStatus
	Revocations    uint64
	Configuration  quorum.Configuration
	Topology       cluster.Topology
}

// Summary returns the summary after the last entry, with the error of ViewForAnswer. It needs no lock. A service
// manager kills a node that gives no status, and that must not interrupt a rebuild, or come before a hang is recorded.
func (s *State) Summary() (Summary, error) {
	summary := *s.summary.Load()
	summary.MemberStatuses = slices.Clone(summary.MemberStatuses)
	summary.Configuration = s.configurations.newest(summary.Configuration, s.phase.Ready.Load())
	return summary, s.phase.Gone()
}

// summarizeLocked has to follow every change of the state.
func (s *State) summarizeLocked() {
	s.summary.Store(&Summary{
		Index: s.machine.Index(), Digest: s.machine.Digest(), MemberStatuses: s.machine.MemberStatuses(),
		Revocations: s.machine.NewestRevocation(), Configuration: s.configurations.applied.get(),
		Topology: s.TopologyOf(s.machine),
	})
}
