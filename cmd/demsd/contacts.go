package main

import (
	"context"
	"maps"
	"slices"
	"time"

	"dems/frontend"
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

// countFrontEnds returns how many front ends the cluster has. If it does not say in time, each node is taken to have one.
func (f *frontEndFlags) countFrontEnds(ctx context.Context, core *frontend.Core) int {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	registry, err := core.Registry(ctx)
	if err != nil {
		return len(f.contacts())
	}
	return len(registry.FrontEnds)
}
