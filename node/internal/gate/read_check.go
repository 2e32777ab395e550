package gate

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/internal/stored/logfile"
	"dems/transport"
)

// Hint implements cluster.ReadChecker, for front ends.
func (g *Gate) Hint(ctx context.Context, hint cluster.Hint) error {
	if role, _, _ := transport.Caller(ctx); role != transport.RoleFrontEnd {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("only front ends send hints"))
	}
	return g.Checker.Hint(ctx, hint)
}

// Sample implements cluster.ReadChecker, for nodes.
func (g *Gate) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	if role, _, _ := transport.Caller(ctx); role != transport.RoleNode {
		return cluster.Sample{}, cluster.NewReplicaError(cluster.BadRequest, errors.New("only nodes check reads"))
	}
	return g.Sampler.Sample(ctx, request)
}

// Program implements cluster.ReadChecker.
func (g *Gate) Program(context.Context) (cluster.Program, error) { return g.Sampler.Program, nil }

// EntriesForSample is like Entries, but needs no token: only their digest leaves the node, and goes to another node.
func (g *Gate) EntriesForSample(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	return g.entries(ctx, request)
}
