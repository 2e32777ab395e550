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

// contacts returns the addresses of the nodes that a front end connects to when it starts. If --nodes lists only one
// node, that is assumed to be the node on this machine, and the other members from --members-file are added. The front
// end must not depend on the local node alone, which may be down or faulty.
func (f *frontEndFlags) contacts() []string {
	if len(f.nodes) != 1 {
		return f.nodes
	}

	all := slices.AppendSeq(slices.Clone(f.nodes), maps.Values(memberfile.Read(f.membersFile).Others()))
	slices.Sort(all)
	return slices.Compact(all)
}

// countFrontEnds returns the number of front ends in the cluster's registry, including this one. If the nodes do not
// respond in time, it assumes one front end for each node.
func (f *frontEndFlags) countFrontEnds(ctx context.Context, core *frontend.Core) int {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	registry, err := core.Registry(ctx)
	if err != nil {
		return len(f.contacts())
	}
	isOwn := func(frontEnd cluster.Registration) bool { return frontEnd.ID == f.id }
	if !slices.ContainsFunc(registry.FrontEnds, isOwn) { // this front end has not registered yet
		return len(registry.FrontEnds) + 1
	}
	return len(registry.FrontEnds)
}
