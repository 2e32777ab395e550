package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/node/internal/faults"
	"dems/node/internal/lifecycle"
	"dems/node/internal/votes"
	"dems/transport"
)

// calls are the methods of Node that its parts answer. Each interface is one part.
type calls struct {
	orderCalls
	readCalls
	archiveCalls
	backupCalls
	changeCalls
	transferCall
	statusCall
	healthCall
	complaintCalls
	injectCall
	witnessCall
	offsetsCall
}

type (
	orderCalls interface {
		Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
		ReadIndex(ctx context.Context) (uint64, error)
	}
	readCalls interface {
		cluster.FeedSource
		replica.ResultsAwaiter
		Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error)
		Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error
		Results(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
		StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
	}
	archiveCalls interface {
		cluster.SegmentServer
		CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error)
	}
	backupCalls interface {
		Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error
	}
	changeCalls interface {
		cluster.Changer
		Replace(ctx context.Context, id cluster.NodeID) error
	}
	transferCall interface {
		Transfer(ctx context.Context, to cluster.NodeID) error
	}
	statusCall interface {
		Status(ctx context.Context) (cluster.NodeStatus, error)
	}
	healthCall     interface{ cluster.HealthReporter }
	witnessCall    interface{ replica.Witness }
	offsetsCall    interface{ replica.Atlas }
	complaintCalls interface {
		Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error)
		Report(ctx context.Context, report cluster.Report) error
	}
	injectCall interface {
		Inject(ctx context.Context, fault cluster.Fault) error
	}
)

// complaints passes on what other servers say against a node.
type complaints struct {
	raft   *lifecycle.Raft
	recent *votes.Recent
	report func(report *cluster.Report, by string) error
}

func (c *complaints) Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error) {
	member, err := c.raft.Running()
	if err != nil {
		return cluster.Opinion{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	opinion, err := member.Suspect(ctx, suspicion)
	if err != nil {
		return cluster.Opinion{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return opinion, nil
}

func (c *complaints) Report(ctx context.Context, report cluster.Report) error {
	if _, err := c.raft.Running(); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	c.recent.Hurry() // the nodes judge by each other's votes
	_, by, _ := transport.Caller(ctx)
	return c.report(&report, by)
}

// drills injects faults, and logs them.
type faultInjector struct {
	self   cluster.NodeID
	faults *faults.Faults
	logger *slog.Logger
}

func (d *faultInjector) Inject(ctx context.Context, fault cluster.Fault) error {
	done, err := d.faults.Inject(ctx, fault)
	if err != nil {
		return err
	}

	logged := loggedFault(fault.Body(d.self))
	if fault.Kind == cluster.NoFault {
		d.logger.Info("drill: all faults were cleared", "done", done, "fault", logged)
	} else {
		d.logger.Warn("drill: a fault was injected", "done", done, "fault", logged)
	}
	return nil
}

// loggedFault is a phrase in a text log, and an object in a JSON log.
type loggedFault cluster.FaultBody

func (f loggedFault) String() string {
	text := fmt.Sprintf("%s on %s", f.Kind, f.Node)
	if f.Requests > 0 {
		text += fmt.Sprintf(", for %d requests", f.Requests)
	}
	if f.Milliseconds > 0 {
		text += fmt.Sprintf(", delay %d ms", f.Milliseconds)
	}
	if f.JitterMilliseconds > 0 {
		text += fmt.Sprintf(", jitter %d ms", f.JitterMilliseconds)
	}
	if len(f.Peers) > 0 {
		text += ", peers " + strings.Join(f.Peers, " ")
	}
	if f.Direction != "" {
		text += ", direction " + f.Direction
	}
	if f.LastsMilliseconds > 0 {
		text += fmt.Sprintf(", lasts %d ms", f.LastsMilliseconds)
	}
	return text
}
