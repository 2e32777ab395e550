package main

import (
	"maps"
	"slices"

	"dems/internal/stored/memberfile"
)

// contacts returns the nodes that a front end asks at its start. If --nodes names only the node of its machine, the
// members that this one has recorded count, too: that node may be down, or wrong.
func (f *frontEndFlags) contacts() []string {
	if len(f.nodes) != 1 {
		return f.nodes
	}

	all := slices.AppendSeq(slices.Clone(f.nodes), maps.Values(memberfile.Read(f.membersFile).Others()))
	slices.Sort(all)
	return slices.Compact(all)
}
