package state

import (
	"slices"

	"dems/cluster"
	"dems/quorum"
)

// Summary is the part of the state that a node reports in its status.
type Summary struct {
	Index          uint64
	Digest         cluster.Digest
	MemberStatuses []cluster.MemberStatus
	Revocations    uint64 // see fsm.Machine.NewestRevocation
	Configuration  quorum.Configuration
	Topology       cluster.Topology
}

// Summary returns the summary of the state after the last entry. Like ViewForAnswer, it returns an error if the node
// has failed or stopped.
//
// It does not take the state's lock, because a service manager kills a node that doesn't report its status. The lock is
// held during a rebuild, which would be interrupted, and during a hang, which would then never be recorded.
func (s *State) Summary() (Summary, error) {
	summary := *s.summary.Load()
	summary.MemberStatuses = slices.Clone(summary.MemberStatuses)
	summary.Configuration = s.configurations.newest(summary.Configuration, s.phase.Ready.Load())
	return summary, s.phase.Gone()
}

// summarizeLocked updates the summary. It must be called after every change of the state.
func (s *State) summarizeLocked() {
	s.summary.Store(&Summary{
		Index: s.machine.Index(), Digest: s.machine.Digest(), MemberStatuses: s.machine.MemberStatuses(),
		Revocations: s.machine.NewestRevocation(), Configuration: s.configurations.applied.get(),
		Topology: s.TopologyOf(s.machine),
	})
}
