package transport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dems/cluster"
	"dems/internal/program/safetext"

	"github.com/quic-go/quic-go"
)

// membership holds the arguments of the last call of SetCluster. It is immutable.
type membership struct {
	cluster cluster.ID
	nodes   map[cluster.NodeID][]string
}

// SetCluster sets the ID of this node's cluster, and the addresses at which its nodes are dialled. Unless nodes is nil,
// it overrides Config.Resolve and Config.Nodes. Once id is not zero, the endpoint rejects servers of other clusters.
func (e *Endpoint) SetCluster(id cluster.ID, nodes map[cluster.NodeID][]string) {
	e.membership.Store(&membership{id, nodes})
}

func (e *Endpoint) clusterID() cluster.ID { return e.membership.Load().cluster }

// Claim sets a function that supplies the cluster ID for outgoing Raft streams until SetCluster has set one. logged
// returns the ID from the cluster.Raise entry in the node's log, which the node may not have applied yet.
//
// Such a node may have to win an election before it can apply that entry. Without the ID, the peers that have already
// applied the entry would reject its Raft streams.
func (e *Endpoint) Claim(logged func() cluster.ID) { e.claim.Store(&logged) }

// claimedID returns the cluster ID for outgoing Raft streams; see Claim.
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

// Expect makes all later calls of r specify the cluster id, so that a node of another cluster rejects them. It is meant
// for front ends. Without it, calls specify the ID that was passed to Endpoint.SetCluster.
func (r *Replica) Expect(id cluster.ID) { r.expected.Store(&id) }

func (r *Replica) clusterID() cluster.ID {
	if expected := r.expected.Load(); expected != nil {
		return *expected
	}
	return r.endpoint.clusterID()
}

// admit decides by the cluster IDs of both ends whether to accept a call from who, and returns an error if not.
//
// A caller without a cluster ID is accepted, because it may be new, or may not have applied the entry that assigns the
// ID. But it may not open a Raft stream to a node that has an ID. A member whose log lacks that entry could not become
// the leader anyway, and a node of another cluster could overwrite this node's log.
func (e *Endpoint) admit(who caller, called *call) error {
	present := e.membership.Load()
	own := present.cluster
	// Remember a calling node that has another cluster ID or is not a member; see TakeStrangers.
	isStranger := called.cluster != own || present.nodes[cluster.NodeID(who.name)] == nil
	if who.role == RoleNode && !called.cluster.IsZero() && isStranger {
		e.strangers.noteCaller(who)
	}

	isAllowedWithoutID := called.cluster.IsZero() && called.procedure != raftProcedure
	switch {
	case called.padding == e.mark:
		// The call is one of this endpoint's own probes; see Probe.
		return cluster.NewReplicaError(cluster.BadRequest, ErrItself)
	case isAllowedWithoutID || called.cluster == own:
		return nil
	case !own.IsZero():
		return cluster.NewReplicaError(cluster.OtherCluster,
			fmt.Errorf("node %s belongs to another cluster, %s", e.config.Credentials.name, own))
	case who.role == RoleFrontEnd && called.procedure == readRPC.name:
		// This node has no ID yet, so it may not belong to the front end's cluster. The front end would nevertheless
		// count its answer towards a majority.
		return cluster.NewReplicaError(cluster.NotReady, errors.New("the node does not know its cluster yet"))
	}
	return nil
}

// CallingNodes returns the nodes that currently have a connection open to this one, with their source addresses.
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

// Stranger examines err, the error of a call. If it shows that the server at the other end cannot be a node of this
// cluster, Stranger returns the reason as a message for operators. It returns "" for all other errors, such as a
// timeout.
func Stranger(err error) string {
	broken, isBroken := errors.AsType[*quic.TransportError](err)
	outdated, isOutdated := errors.AsType[outdatedError](err)
	switch {
	case cluster.KindOf(err) == cluster.OtherCluster:
		return "the node there belongs to another cluster"
	case errors.Is(err, ErrOutdated):
		return "the server there runs a version that is too old"
	case isOutdated:
		return fmt.Sprintf("the node there runs a version that supports only level %d", outdated.knows)
	case isBroken && broken.Remote && slices.Contains(certificateAlerts, broken.ErrorCode):
		return "the server there rejects this server's certificate"
	case isBroken && broken.ErrorCode.IsCryptoError():
		return "the server there has no valid certificate for this cluster"
	}
	return ""
}

// IsRejection reports whether err, the error of a call, shows that the other server is running, but that one of the two
// servers does not accept the other.
func IsRejection(err error) bool { return refused(err) || Stranger(err) != "" }

var changeRPC = unary("change", cluster.ChangeFields, changedFields,
	func(handler Handler, ctx context.Context, change cluster.Change) (cluster.Changed, error) {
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
	cluster.Text(c, &changed.Detail, safetext.MaxDetailBytes)
	cluster.TrimmedFields(c, &changed.Trimmed)
	c.Check(changed.Code.Valid() && isLine(changed.Detail), "an impossible refusal")
}
