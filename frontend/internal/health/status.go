package health

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/trouble"
	"dems/quorum"
)

// Checker assesses the health of the nodes and the front ends. Bulletin and Notes are optional, and all other
// exported fields are required.
type Checker struct {
	Members *members.Tracker
	Writes  Prober
	// Rollback is a *backups.Proof.
	Rollback interface {
		Loss() (data backupjob.Saved, isProven bool)
	}
	// Outdated returns why the nodes are too old for this front end or below the floor, or nil.
	Outdated func() *dems.Error
	// StrikesOf returns how many wrong answers in a row an incarnation of a node has given.
	StrikesOf func(id cluster.NodeID, incarnation uint64) int
	// ReadProblems returns the problems that follow from the wrong reads of a voter.
	ReadProblems func(voter cluster.Incarnation) []cluster.Problem
	// Cities returns the cities of the registry, or nil until it has been read.
	Cities func() *dems.Cities
	// KnowsRevocations reports whether the front end has read the revocations, or does not need them.
	KnowsRevocations func() bool
	Workers          *work.Group
	Logger           *slog.Logger

	FrontEnd      string                      // the ID of this front end
	Bulletin      func() cluster.Bulletin     // see frontend.Config.Bulletin
	Notes         func() []string             // see frontend.Config.Notes
	RevokedBefore func() map[string]time.Time // returns the known revocations, by subject

	// CannotWrite logs the outages of this front end. Its Grace should outlast an election.
	CannotWrite condition.Condition

	observer atomic.Pointer[func(canWrite bool) []cluster.Problem] // see Observe

	heard          atomic.Pointer[[]cluster.Bulletin] // the bulletins of the other front ends
	probe          atomic.Pointer[probe]              // the probe in progress, or nil
	hasProbeFailed atomic.Bool                        // the last finished probe has failed
	seenRollback   atomic.Pointer[time.Time]          // the cluster's LossAccepted at the last NoteRollback, or nil
	restarts       restarts
	probeFails     condition.Condition // limits the log lines about failed probes
}

// Prober knows whether the writes of this front end succeed. writes.Proposer implements it, and documents the methods.
type Prober interface {
	Session() uint64
	NotePolls(canWrite bool) quorum.Writes
	Outcomes() quorum.Writes
	LastSuccess() time.Time
	Probe(ctx context.Context, command dems.Command) error
}

// Observe implements frontend.Core.Observe.
func (c *Checker) Observe(observer func(canWrite bool) []cluster.Problem) {
	c.observer.Store(&observer)
}

// Status implements frontend.Core.Status.
func (c *Checker) Status(ctx context.Context) cluster.Status {
	status, _ := c.survey(ctx)
	if c.Notes != nil {
		status.Notes = c.Notes()
	}
	return status
}

// survey asks all nodes for their status. It also returns how many voters answer and are ready.
func (c *Checker) survey(ctx context.Context) (status cluster.Status, ready int) {
	var deposals quorum.Deposals
	var consulting sync.WaitGroup
	consulting.Go(func() { deposals = c.askForDeposals(ctx) })

	failures := map[*members.Node]error{}
	for n, got := range members.All(ctx, c.Workers, c.Members.View().Distinct(), members.AskStatusAndHealth) {
		failures[n] = got.Err
		if got.Err == nil {
			c.Members.Update(n, got.Value, nil)
		}
	}

	consulting.Wait()

	view := c.Members.View()
	nodes := view.Distinct()
	peers, reports := make([]quorum.Peer, len(nodes)), map[cluster.NodeID]cluster.Health{}
	for i, n := range nodes {
		peers[i] = n.Peer()
		peers[i].Answers = peers[i].Answers && failures[n] == nil
		if health := n.LastHealth(); health != nil {
			reports[peers[i].ID] = *health
		}
	}

	var shared []cluster.Problem       // problems of the cluster as a whole
	var observations []cluster.Problem // what the voters report about other servers; see observedCodes
	for i, health := range c.Members.Assess(view, peers, reports) {
		if !peers[i].Answers {
			health.Problems = append(health.Problems, whyNoAnswer(failures[nodes[i]], view.HasLeader()))
		}
		// Nodes report problems that are not their own: TwoClusters and observedCodes. These are moved to the problems
		// of the cluster as a whole.
		if at := slices.IndexFunc(health.Problems, isTwoClusters); at >= 0 && shared == nil {
			shared = append(shared, health.Problems[at])
		}
		// TwoClusters must not stay with the node, because its text contains addresses, and the public /readyz shows
		// the problems of nodes.
		health.Problems = slices.DeleteFunc(health.Problems, isTwoClusters)
		if slices.Contains(view.Voters, nodes[i]) {
			observations = append(observations, firstOfEachObserved(health.Problems, 1)...)
		}
		health.Problems = slices.DeleteFunc(health.Problems, isObserved)
		health.Problems = append(health.Problems, deposals.Problems(peers[i].ID, time.Now())...)
		status.Nodes = append(status.Nodes, c.nodeView(view, nodes[i], &peers[i], health))
	}
	shared = append(shared, firstOfEachObserved(observations, view.Majority())...)

	if view.Configuration.Topology.HasID() {
		isOutsideCluster := func(n cluster.NodeView) bool { return n.Phase == "" || n.Phase == cluster.Removed }
		status.Nodes = slices.DeleteFunc(status.Nodes, isOutsideCluster)
		slices.SortFunc(status.Nodes, func(a, b cluster.NodeView) int { return cmp.Compare(a.ID, b.ID) })
	}

	trouble.AdviseOnOutvoted(status.Nodes)
	trouble.AdviseOnSecondNode(status.Nodes)

	status.Term, status.ID = view.Term, view.Configuration.Topology.Cluster
	if view.Leader != nil {
		status.Leader = view.Leader.Name()
	}
	if view.HasVoters() {
		status.Level = view.Level()
		status.Raise = plannedRaise(&view.Configuration, peers)
		shared = append(shared, clusterProblems(status.Nodes).All()...)
		ready = view.Configuration.Ready(peers)
	}
	c.leaveRollbackToNodes(status.Nodes)
	own, observed := c.ownBulletin()
	status.Problems = cluster.NewProblems(append(shared, observed...)...)
	status.FrontEnds = c.frontEnds(own)
	c.restarts.addTo(&status)
	return status, ready
}

// askForDeposals returns the deposals of leaders that a majority of the voters reports.
func (c *Checker) askForDeposals(ctx context.Context) (deposals quorum.Deposals) {
	ctx, cancel := context.WithTimeout(ctx, members.PollTimeout)
	defer cancel()
	consult := func(ctx context.Context, n *members.Node) (cluster.LeaderReport, error) {
		return n.Replica.Consult(ctx, cluster.Complaint{})
	}

	view, asked := c.Members.View(), time.Now()
	reports := map[cluster.NodeID]cluster.LeaderReport{}
	for n, got := range members.All(ctx, c.Workers, view.Voters, consult) {
		if got.Err == nil {
			reports[n.Name()] = got.Value
		}
	}
	deposals.Learn(view.Incarnations, reports, asked)
	return deposals
}

func isTwoClusters(problem cluster.Problem) bool { return problem.Code == cluster.TwoClusters }

// observedCodes are the problems that nodes observe in other servers. One counts only if a majority of the voters
// reports it, so that a faulty node cannot invent it.
var observedCodes = []cluster.ProblemCode{cluster.CrashLoop, cluster.DuplicateID, cluster.CannotJoin}

func isObserved(problem cluster.Problem) bool { return slices.Contains(observedCodes, problem.Code) }

// firstOfEachObserved returns the first problem for each of observedCodes that occurs in problems at least atLeast times.
func firstOfEachObserved(problems []cluster.Problem, atLeast int) (first []cluster.Problem) {
	for _, code := range observedCodes {
		same := slices.DeleteFunc(slices.Clone(problems), func(p cluster.Problem) bool { return p.Code != code })
		if len(same) > 0 && len(same) >= atLeast {
			first = append(first, same[0])
		}
	}
	return first
}

// whyNoAnswer returns the problem of a node that has not returned its status. err is the error of that request, and may
// be nil.
func whyNoAnswer(err error, hasLeader bool) cluster.Problem {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if ok && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter) {
		return cluster.Problemf(cluster.CertificateExpired, "Its certificate expired at %s, so it cannot be reached.",
			invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	}

	if errors.Is(err, cluster.ErrTooOld) {
		problem := cluster.Problemf(cluster.Unreachable, "It runs a version that is too old for feature level %d. To upgrade, %s.",
			cluster.Floor, cluster.TooOldAdvice)
		problem.Cause = cluster.VersionTooOld
		return problem
	}

	if cause := certificateFailure(err); cause != "" {
		problem := cluster.Problemf(cluster.Unreachable, "%s: %s. Check the clocks, and that both have the same ca.crt and a "+
			"valid certificate from that CA in --pki-dir.", trouble.CertificateError, cause)
		problem.Cause = cluster.CertificateRejected
		return problem
	}

	if kind := cluster.KindOf(err); kind == cluster.NotReady || kind == cluster.OtherCluster {
		_, reason := members.Refusal(err)
		return cluster.Problemf(cluster.Unreachable, "It did not return its status: %.200q.", reason)
	}

	advice := `If servers have new addresses, see "demsd move --help".`
	if hasLeader {
		advice = `If it has a new address, record it with "demsctl cluster move ID HOST:PORT".`
	}
	return cluster.Problemf(cluster.Unreachable, "It does not respond to this front end. "+
		"Check its process, its log and its UDP port. %s", advice)
}

// certificateFailure returns why the node and this front end do not accept each other's certificates, or "" if err has
// another cause. It does not quote the errors of package x509, which can contain host names.
func certificateFailure(err error) string {
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); isUnknown {
		return "the node's certificate is signed by an unknown authority"
	}
	if _, isUnverified := errors.AsType[*tls.CertificateVerificationError](err); isUnverified {
		return "the node's certificate is not valid yet, or belongs to another server"
	}
	if rejection, isRejected := errors.AsType[*cluster.CertificateRejection](err); isRejected {
		return fmt.Sprintf("the node rejects this front end's certificate (%.200q)", rejection.Reason)
	}
	return ""
}

// nodeView describes n for the cluster status, based on its last status in peer.
func (c *Checker) nodeView(
	v *members.View, n *members.Node, peer *quorum.Peer, health quorum.Assessment,
) cluster.NodeView {
	last := &peer.Status
	strikes := c.StrikesOf(peer.ID, last.Incarnation)
	site := v.Configuration.Topology.Site(peer.ID)

	health.Problems = append(health.Problems, c.ReadProblems(n.Incarnation())...)
	return cluster.NodeView{
		MaxLevel: last.MaxLevel, Address: cmp.Or(site.Address, n.Address), Phase: site.Phase,
		ID: peer.ID, Incarnation: last.Incarnation, Suffrage: v.Suffrage(n), Applied: last.Applied,
		Digest: last.Digest, Strikes: strikes, Problems: cluster.NewProblems(health.Problems...),
		State: cluster.StateOf(health.Carries, v.Configuration.Condition(v.Peers(), peer.ID), strikes),
	}
}
