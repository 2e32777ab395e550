package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/stored/logfile"
	"dems/node/internal/faults"
	"dems/node/internal/lifecycle"
	"dems/node/internal/votes"
	"dems/transport"
)

// calls combines the methods with which a Node serves requests. Each embedded interface is implemented by one component
// (see assemble), so Node gets these methods without forwarding each of them.
type calls struct {
	orderCalls
	readCalls
	archiveCalls
	backupCalls
	changeCalls
	transferCall
	statusCall
	healthCall
	auditCall
	complaintCalls
	injectCall
	witnessCall
	offsetsCall
}

// gateCalls are the calls that only the gate implements, because they depend on who calls.
type gateCalls interface {
	cluster.LeaderJudge
	cluster.ReadChecker
	cluster.StateSaver
	lineage.Peer
	logfile.Source
	Post(ctx context.Context, own cluster.Bulletin) ([]cluster.Bulletin, error)
}

type (
	// orderCalls concern the order of the Raft log, and have nothing to do with the orders of customers.
	orderCalls interface {
		Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
		ReadIndex(ctx context.Context) (uint64, error)
	}
	readCalls interface {
		cluster.FeedSource
		AwaitResults(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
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
	healthCall     interface{ cluster.HealthReporter } // the node's problems
	auditCall      interface{ cluster.Auditor }        // whether its state has passed the last audit
	witnessCall    interface{ cluster.Testifier }      // which commands have failed on the node
	offsetsCall    interface{ cluster.Atlas }          // the UTC offsets in the node's time zone database
	complaintCalls interface {
		Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error)
		Report(ctx context.Context, report cluster.Report) error
	}
	injectCall interface {
		Inject(ctx context.Context, fault cluster.Fault) error
	}
)

// complaints handles what other servers report about a node: that the leader doesn't respond (Suspect), or that a node
// has returned wrong results (Report).
type complaints struct {
	raft   *lifecycle.Raft
	recent *votes.Recent
	report func(report *cluster.Report, by string) error // repair.Manager.Report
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
	// The nodes verify a report by comparing their own votes. Votes are normally collected for a moment before they are
	// sent, which would delay the verdict.
	c.recent.Hurry()
	_, by, _ := transport.Caller(ctx)
	return c.report(&report, by)
}

// faultInjector injects the faults of failure drills, and logs them.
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

// loggedFault is a fault as a log attribute. A text log prints the result of String, and a JSON log prints the fields.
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
