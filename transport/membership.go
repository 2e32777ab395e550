package transport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dems/cluster"
	"dems/internal/oneline"
	"dems/internal/peer/replica"

	"github.com/quic-go/quic-go"
)

// membership is a node's place in its cluster. It is never changed.
type membership struct {
	cluster cluster.ID
	nodes   map[cluster.NodeID][]string
}

// SetCluster says which cluster this node belongs to, and at which addresses its nodes are dialled.
// The nodes replace Config.Resolve and Config.Nodes, unless they are nil. Once the ID is not zero,
// the endpoint refuses servers of other clusters and of versions that know only level 1.
func (e *Endpoint) SetCluster(id cluster.ID, nodes map[cluster.NodeID][]string) {
	before := e.membership.Swap(&membership{id, nodes})
	if before.cluster != id {
		e.start(e.review)
	}
}

func (e *Endpoint) clusterID() cluster.ID { return e.membership.Load().cluster }

// Claim gives Raft streams the cluster's ID until SetCluster does. A node that has the raise in its
// log may have to be elected before it can apply it.
func (e *Endpoint) Claim(logged func() cluster.ID) { e.claim.Store(&logged) }

func (e *Endpoint) claimedID() cluster.ID {
	if logged := e.claim.Load(); logged != nil && e.clusterID().IsZero() {
		return (*logged)()
	}
	return e.clusterID()
}

// nodes returns the IDs of the cluster's nodes.
func (e *Endpoint) nodes() []cluster.NodeID {
	if known := e.membership.Load().nodes; known != nil {
		return slices.Sorted(maps.Keys(known))
	}
	return e.config.Nodes
}

// resolve returns the addresses of a node of the cluster.
func (e *Endpoint) resolve(id cluster.NodeID) ([]string, error) {
	known := e.membership.Load().nodes
	if len(known[id]) > 0 {
		return slices.Concat(known[id], e.introducedAddresses(id)), nil
	}
	if address, ok := e.config.Resolve(id); ok && known == nil {
		return []string{address}, nil
	}
	return nil, fmt.Errorf("no address is known for node %q", id)
}

// Expect has the node refuse all later calls unless it belongs to a cluster. It is for front ends;
// a node's calls name the cluster of its endpoint.
func (r *Replica) Expect(id cluster.ID) { r.expected.Store(&id) }

func (r *Replica) clusterID() cluster.ID {
	if expected := r.expected.Load(); expected != nil {
		return *expected
	}
	return r.endpoint.clusterID()
}

// admit returns an error unless a call comes from this node's cluster. A server that does not know
// its cluster yet passes: it is new, or has not applied the raise. It opens no Raft stream, though:
// no member without the raise can lead, and a stranger would overwrite the log.
func (e *Endpoint) admit(who caller, called *call) error {
	present := e.membership.Load()
	own := present.cluster
	isStranger := called.cluster != own || present.nodes[cluster.NodeID(who.name)] == nil
	if who.role == RoleNode && !called.cluster.IsZero() && isStranger {
		e.strangers.noteCaller(who)
	}

	switch {
	case called.padding == e.mark:
		return cluster.NewReplicaError(cluster.BadRequest, ErrItself)
	case called.cluster.IsZero() && called.procedure != raftProcedure || called.cluster == own:
		return nil
	case !own.IsZero():
		return cluster.NewReplicaError(cluster.OtherCluster,
			fmt.Errorf("node %s belongs to another cluster, %s", e.config.Credentials.name, own))
	case who.role == RoleFrontEnd && isQuery(called.procedure): // the answer would be counted
		return cluster.NewReplicaError(cluster.NotReady, errors.New("the node does not know its cluster yet"))
	}
	return nil
}

// CallingNodes returns the nodes that have dialled this one, with the addresses that they come from.
func (e *Endpoint) CallingNodes() map[cluster.NodeID]string {
	e.mu.Lock()
	defer e.mu.Unlock()

	nodes := make(map[cluster.NodeID]string)
	for connection, who := range e.connections {
		if who.role == RoleNode {
			nodes[cluster.NodeID(who.name)] = connection.RemoteAddr().String()
		}
	}
	return nodes
}

// Stranger returns why the error of a call shows a server that cannot be a node of this cluster.
// It returns "" for other errors, for example if nobody answers.
func Stranger(err error) string {
	broken, isBroken := errors.AsType[*quic.TransportError](err)
	outdated, isOutdated := errors.AsType[outdatedError](err)
	switch {
	case cluster.KindOf(err) == cluster.OtherCluster:
		return "the node there belongs to another cluster"
	case isOutdated:
		return fmt.Sprintf("the node there runs a version that supports only level %d", outdated.knows)
	case isBroken && broken.ErrorCode.IsCryptoError():
		return "the server there has no valid certificate for this cluster"
	}
	return ""
}

// IsRejection reports whether the error of a call shows a server that runs, although one side does not accept the other.
func IsRejection(err error) bool { return refused(err) || Stranger(err) != "" }

var changeRPC = unary("change", cluster.ChangeFields, changedFields,
	func(handler replica.Server, ctx context.Context, change cluster.Change) (cluster.Changed, error) {
		changed, err := handler.Change(ctx, change)
		changed.Detail = oneLine(changed.Detail)
		return changed, err
	}).withToken()

// Change implements cluster.Changer.
func (r *Replica) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	return changeRPC.ask(ctx, r, change)
}

func changedFields(c *cluster.Codec, changed *cluster.Changed) {
	c.Uint(&changed.Index)
	c.Flag(&changed.Created)
	cluster.Byte(c, &changed.Code)
	cluster.Text(c, &changed.Detail, oneline.MaxDetailBytes)
	cluster.TrimmedFields(c, &changed.Trimmed)
	c.Check(changed.Code.Valid() && isLine(changed.Detail), "an impossible refusal")
}
