package stopwatch

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"dems/cluster"
	"dems/quorum"
)

const (
	// complaintInterval is how often a node that complains asks each voter whether it does, too.
	complaintInterval = 50 * time.Millisecond
	// sharingInterval is how often the voters are asked otherwise, while there may be a deposal to learn about.
	sharingInterval = time.Second
	// sharingTime is how long after the beginning of a term they are asked in any case.
	sharingTime = 3 * sharingInterval
	// resignationMemory is how long a node reports a resignation that no majority has confirmed.
	resignationMemory = 3 * sharingTime
	// consultTimeout bounds one question to a voter. It is also how long the response counts as its current complaint.
	consultTimeout = time.Second
	// failedDeposalPause, times 1 to 2, is how long a leader that has survived a deposal is left alone, so that it can commit
	// the writes that still work. It varies, because lying nodes could otherwise keep two groups of voters out of step.
	failedDeposalPause = time.Second
)

// consultation is the state of the questions to one peer.
type consultation struct {
	isOpen bool
	asked  time.Time // when the last question was sent
	report cluster.LeaderReport
	heard  time.Time // when report arrived
}

// complain deposes the leader whenever this node and a majority complain about it, until the node stops.
func (j *Judge) complain() {
	var term uint64
	var termBegan time.Time
	for pause := sharingInterval; j.wake.Wait(j.config.Work, pause); {
		member, voters := j.config.Raft.Member(), j.config.State.Voters()
		if member.Term() != term {
			term = member.Term()
			termBegan = time.Now()
		}

		own := j.complaint(voters)
		if own.Charge == cluster.NoCharge {
			pause = sharingInterval
			// The deposed leader, a node that didn't complain, and one that has restarted learn of a deposal only by asking.
			if time.Since(termBegan) < sharingTime || j.knowsDeposals() {
				j.consultAll(voters, own, sharingInterval/2)
			}
			continue
		}

		pause = complaintInterval
		j.complaining.Occur(j.config.Logger, slog.LevelWarn,
			"this node complains about the leader, which is replaced if a majority does the same",
			"leader", own.Against.Leader, "term", own.Against.Term, "because", own.Charge.String())
		j.consultAll(voters, own, complaintInterval/2)
		if quorum.Deposes(voters, own.Against, j.complaints(own)) {
			j.depose(own)
		}
	}
}

// complaint returns this node's current complaint, or the zero Complaint.
func (j *Judge) complaint(voters quorum.Voters) cluster.Complaint {
	leader, isFollower := j.config.Raft.Member().Following()

	j.mu.Lock()
	defer j.mu.Unlock()
	if j.deposing.Charge != cluster.NoCharge { // the others may not have seen the majority yet
		return j.deposing
	}
	if !isFollower {
		return cluster.Complaint{}
	}

	// A complaint is a promise to join the deposal. Otherwise, each follower could reject the leader while the other pauses.
	if leader == j.spared && time.Now().Before(j.sparedUntil) {
		return cluster.Complaint{}
	}

	charge, delay := j.evidenceLocked(leader).Charge(time.Now())
	complaint := cluster.Complaint{Against: leader, Charge: charge}
	if j.deposals.IsRelapse(complaint, delay, voters, time.Now()) || j.deposals.Permits(charge, delay, voters, time.Now()) {
		return complaint
	}
	if charge != cluster.NoCharge {
		j.restrained.Occur(j.config.Logger, slog.LevelWarn, "writes are slow or failing under this leader, too, so the nodes may "+
			"be overloaded or share a bug; the leader stays for now", "leader", leader.Leader, "because", charge.String())
	}
	return cluster.Complaint{}
}

// complaints returns the current complaint of each node that is known to have one. own is this node's.
func (j *Judge) complaints(own cluster.Complaint) map[cluster.NodeID]cluster.Complaint {
	j.mu.Lock()
	defer j.mu.Unlock()

	complaints := map[cluster.NodeID]cluster.Complaint{j.config.Self: own}
	for id, peer := range j.peers {
		if time.Since(peer.heard) < consultTimeout {
			complaints[id] = peer.report.Complaint
		}
	}
	return complaints
}

func (j *Judge) knowsDeposals() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.deposals.Current(time.Now())) > 0
}

// depose replaces the leader in own, about which a majority complains.
func (j *Judge) depose(own cluster.Complaint) {
	j.config.Logger.Warn("a majority complains about the leader, so another one is being elected",
		"topic", "election", "leader", own.Against.Leader, "term", own.Against.Term, "because", own.Charge.String())

	j.mu.Lock()
	j.deposing = own
	j.deposals.Add(own, time.Now()) // before the election, which the leader must not win
	j.mu.Unlock()

	hasEnded := j.config.Raft.Member().Depose(j.config.Work, own.Against)

	j.mu.Lock()
	defer j.mu.Unlock()
	j.deposing = cluster.Complaint{}
	if !hasEnded {
		j.deposals.Withdraw(own.Against)
		j.spared = own.Against
		j.sparedUntil = time.Now().Add(failedDeposalPause + rand.N(failedDeposalPause))
	}
}

// consultAll asks each other voter for its report, unless it is being asked or was asked within pause. It doesn't wait,
// because a faulty node may never respond. own is this node's complaint.
func (j *Judge) consultAll(voters quorum.Voters, own cluster.Complaint, pause time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()

	maps.DeleteFunc(j.peers, func(id cluster.NodeID, _ *consultation) bool { return !voters.Has(id) })
	for _, voter := range voters {
		if voter.Node == j.config.Self {
			continue
		}
		if j.peers[voter.Node] == nil {
			j.peers[voter.Node] = new(consultation)
		}

		if peer := j.peers[voter.Node]; !peer.isOpen && time.Since(peer.asked) >= pause {
			peer.asked = time.Now()
			peer.isOpen = j.goLocked(func() { j.consult(voter.Node, peer, own) })
		}
	}
}

// consult asks the node id for its report, stores that in peer, and learns from the recent reports of all voters.
func (j *Judge) consult(id cluster.NodeID, peer *consultation, own cluster.Complaint) {
	report, err := j.ask(j.config.Work, id, own)
	voters := j.config.State.Voters()

	j.mu.Lock()
	defer j.mu.Unlock()
	peer.isOpen = false
	if err != nil {
		return
	}
	now := time.Now()
	peer.report = report
	peer.heard = now
	if report.Complaint.Charge != cluster.NoCharge && own.Charge != cluster.NoCharge {
		j.wake.Set()
	}

	reports := map[cluster.NodeID]cluster.LeaderReport{
		j.config.Self: {Uptime: now.Sub(j.started), Deposals: j.witnessedLocked(now)},
	}
	for id, peer := range j.peers {
		if age := now.Sub(peer.heard); age < consultTimeout {
			reports[id] = agedBy(peer.report, age)
		}
	}
	j.deposals.Learn(voters, reports, now)
}

// agedBy returns report as its node would give it after the time age, if nothing has changed.
func agedBy(report cluster.LeaderReport, age time.Duration) cluster.LeaderReport {
	report.Uptime += age
	report.Deposals = slices.Clone(report.Deposals)
	for i := range report.Deposals {
		report.Deposals[i].Age += age
	}
	return report
}

// ask returns the report of the node id. own is this node's complaint.
func (j *Judge) ask(ctx context.Context, id cluster.NodeID, own cluster.Complaint) (cluster.LeaderReport, error) {
	peer := j.config.Peers.Peer(id)
	if peer == nil {
		return cluster.LeaderReport{}, errors.New("the node has left the cluster")
	}

	ctx, cancel := context.WithTimeout(ctx, consultTimeout+j.config.Tolerance)
	defer cancel()
	return peer.Consult(ctx, own)
}

// Report returns what this node tells other servers. theirs is the complaint of the voter that asks, if any.
func (j *Judge) Report(theirs cluster.Complaint) cluster.LeaderReport {
	// Usually only one node needs the commit index, so its complaint could never find a majority. This node doesn't take
	// its word, but tries for itself.
	leader, _ := j.config.Raft.Member().Following()
	if theirs.Charge == cluster.FailsIndex && theirs.Against == leader {
		j.TimeLeaderIndex()
	}

	report := cluster.LeaderReport{Uptime: time.Since(j.started), Complaint: j.complaint(j.config.State.Voters())}
	if theirs.Charge != cluster.NoCharge && report.Complaint.Charge != cluster.NoCharge { // that voter may begin now
		j.wake.Set()
	}
	if j.config.Lies != nil && j.config.Lies() {
		report.Complaint = cluster.Complaint{Against: leader, Charge: cluster.FailsWrite}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	report.Deposals = j.witnessedLocked(time.Now())
	return report
}

// witnessedLocked returns the deposals that this node reports. They include a recent resignation, which counts even on
// this node only once a majority reports it.
func (j *Judge) witnessedLocked(now time.Time) []cluster.Deposal {
	member, all := j.config.Raft.Member(), j.deposals.Current(now)
	if leader, at := member.LastResignation(); now.Sub(at) < resignationMemory && len(all) < cluster.MaxDeposals {
		all = append(all, cluster.Deposal{Complaint: cluster.Complaint{Against: leader, Charge: cluster.Resigns}, Age: now.Sub(at)})
	}

	term := member.Term() // its leader may still stay
	return slices.DeleteFunc(all, func(deposal cluster.Deposal) bool { return deposal.Against.Term >= term })
}

// Demand makes this node complain about the leader in demand for a moment, because an operator wants another one.
func (j *Judge) Demand(demand cluster.Demand) error {
	member, against := j.config.Raft.Member(), demand.Against
	if leader, isFollower := member.Following(); !isFollower || leader != against {
		return errNotFollowing
	}
	// The handover may have failed because of this node, and an election that needs it would then stop all writes.
	if member.OwnWriteTime() >= quorum.FailureMargin {
		return cluster.NewReplicaError(cluster.NotApplied, errors.New("this node is too slow to take part in an election"))
	}
	// Even a correct leader may give up on such a successor, because writes are paused while it waits.
	if j.config.Peers.RoundTrip(demand.Successor) >= quorum.SlowMargin {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("the successor is too far away"))
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.evidenceLocked(against).Demand(time.Now())
	j.sparedUntil = time.Time{} // the demand reaches all followers together, and could expire during the pause
	j.wake.Set()
	return nil
}
