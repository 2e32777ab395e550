package transport

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"dems"
	"dems/cluster"
)

// Replica is a client for one node. It connects on first use, reconnects after the connection breaks, and is safe for
// concurrent use. A call returns early if its context ends or the connection breaks. Every error is a
// *cluster.ReplicaError, except that streaming calls return the error of their send callback unchanged.
type Replica struct {
	endpoint  *Endpoint
	connector *connector
	expected  atomic.Pointer[cluster.ID] // the cluster that the node must belong to; see Expect
	mark      mark                       // zero, except that Endpoint.Probe sends it to recognise its own calls
}

var _ Handler = (*Replica)(nil)

func newReplica(endpoint *Endpoint, node cluster.NodeID, address func() ([]string, error)) *Replica {
	return &Replica{endpoint: endpoint, connector: newConnector(endpoint.ctx, endpoint, node, address)}
}

// Close closes the connection. Calls in flight and later calls fail.
func (r *Replica) Close() error {
	r.connector.cancel()
	return nil
}

// Each procedure is declared above the method that calls it. The fields of a released procedure never change. A
// procedure with different fields needs a new name, to which older nodes respond with BadRequest. The methods without a
// comment implement cluster.Replica, which documents them.

var proposeRPC = unary("propose", entryFields, batchReplyFields, Handler.Propose).withToken()

func (r *Replica) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	return proposeRPC.ask(ctx, r, entry)
}

var votesRPC = streaming("votes", (*cluster.Codec).Uint, votesFields,
	func(handler Handler, ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
		return handler.Votes(ctx, session, func(votes []cluster.Vote) error {
			for message := range slices.Chunk(votes, maxVotesPerMessage) {
				if err := send(message); err != nil {
					return err
				}
			}
			return nil
		})
	})

// Votes implements cluster.Replica. It has no timeout of its own; if the node dies, the call fails after
// Config.IdleTimeout.
func (r *Replica) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	if err := votesRPC.call(ctx, r, session, send); err != nil {
		return err
	}
	return cluster.NewReplicaError(cluster.UnknownOutcome, errors.New("the node ended the stream of votes"))
}

var resultsRPC = unary("results", batchIDFields, batchReplyFields,
	func(handler Handler, ctx context.Context, id batchID) (cluster.BatchReply, error) {
		return handler.Results(ctx, id.session, id.number)
	})

func (r *Replica) Results(ctx context.Context, session, batch uint64) (cluster.BatchReply, error) {
	return resultsRPC.ask(ctx, r, batchID{session, batch})
}

var awaitResultsRPC = unary("await results", batchIDFields, batchReplyFields,
	func(handler Handler, ctx context.Context, id batchID) (cluster.BatchReply, error) {
		return handler.AwaitResults(ctx, id.session, id.number)
	})

// AwaitResults is like Results, but waits if the node has not applied the batch yet.
func (r *Replica) AwaitResults(ctx context.Context, session, batch uint64) (cluster.BatchReply, error) {
	return awaitResultsRPC.ask(ctx, r, batchID{session, batch})
}

var statusRPC = unary("status", nothingFields, statusFields,
	func(handler Handler, ctx context.Context, _ nothing) (cluster.NodeStatus, error) {
		return handler.Status(ctx)
	})

func (r *Replica) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := statusRPC.ask(ctx, r, nothing{})
	if err == nil && r.connector.node != "" && status.Topology.Cluster != r.clusterID() {
		// The status does not have the expected cluster ID, so the connection may lead to the wrong server. A node with
		// a different ID normally rejects calls with OtherCluster, which also causes a redial. But a node that has no
		// ID yet accepts this call, so the mismatch shows only in its status.
		r.Redial()
	}
	return status, err
}

var readIndexRPC = unary("read index", nothingFields, (*cluster.Codec).Uint,
	func(handler Handler, ctx context.Context, _ nothing) (uint64, error) {
		return handler.ReadIndex(ctx)
	})

func (r *Replica) ReadIndex(ctx context.Context) (uint64, error) {
	return readIndexRPC.ask(ctx, r, nothing{})
}

var cityLogRPC = unary("city log", pageRequestFields, pageFields,
	func(handler Handler, ctx context.Context, request pageRequest) (cluster.CityLogPage, error) {
		return handler.CityLog(ctx, request.city, request.first, request.maxBytes)
	})

func (r *Replica) CityLog(
	ctx context.Context, city dems.City, first uint64, maxBytes int,
) (cluster.CityLogPage, error) {
	return cityLogRPC.ask(ctx, r, pageRequest{city, first, min(max(maxBytes, 0), maxPageBytes)})
}

var transferRPC = command("transfer", (*cluster.Codec).AnyNode, Handler.Transfer).withToken()

func (r *Replica) Transfer(ctx context.Context, to cluster.NodeID) error {
	_, err := transferRPC.ask(ctx, r, to)
	return err
}

var reportRPC = command("report", reportFields, Handler.Report)

func (r *Replica) Report(ctx context.Context, report cluster.Report) error {
	_, err := reportRPC.ask(ctx, r, report)
	return err
}

var suspectRPC = unary("suspect", suspicionFields, opinionFields, Handler.Suspect)

func (r *Replica) Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error) {
	return suspectRPC.ask(ctx, r, suspicion)
}

var stateAtRPC = unary("state at", (*cluster.Codec).Uint, digestFields, Handler.StateAt)

func (r *Replica) StateAt(ctx context.Context, index uint64) (cluster.Digest, error) {
	return stateAtRPC.ask(ctx, r, index)
}

var replaceRPC = command("replace", (*cluster.Codec).Node, Handler.Replace).withToken()

func (r *Replica) Replace(ctx context.Context, id cluster.NodeID) error {
	_, err := replaceRPC.ask(ctx, r, id)
	return err
}

var injectRPC = command(InjectProcedure, faultFields, Handler.Inject).withToken()

// Inject implements cluster.Replica. The durations in fault are truncated to whole milliseconds. When it
// succeeds, the fault has begun.
func (r *Replica) Inject(ctx context.Context, fault cluster.Fault) error {
	if fault.Kind.OfNetwork() {
		return r.injectNetworkFault(ctx, fault)
	}
	_, err := injectRPC.ask(ctx, r, fault)
	return err
}
