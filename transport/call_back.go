package transport

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/internal/peer/replica"
)

var callBackRPC = unary("call back",
	func(c *cluster.Codec, address *string) { cluster.Text(c, address, cluster.MaxNameBytes) }, (*cluster.Codec).Flag, callBack)

// CallBack reports whether the node reaches the caller's certificate at address. With it, a new node checks the
// network before it is added. Only nodes may ask.
func (r *Replica) CallBack(ctx context.Context, address string) (bool, error) {
	return callBackRPC.ask(ctx, r, address)
}

func callBack(_ replica.Server, ctx context.Context, address string) (bool, error) {
	who, _ := ctx.Value(callerKey{}).(caller)
	if who.role != RoleNode {
		return false, badRequest("only a node is called back")
	}

	_, err := who.called.Probe(ctx, cluster.NodeID(who.name), address)
	return !errors.Is(err, ErrAbsent), nil
}
