package main

import (
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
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
	isOwn := func(frontEnd cluster.Registration) bool { return frontEnd.ID == f.id }
	if !slices.ContainsFunc(registry.FrontEnds, isOwn) { // it has only just started
		return len(registry.FrontEnds) + 1
	}
	return len(registry.FrontEnds)
}
