package quorum

import (
	"cmp"
	"slices"
	"time"

	"dems/cluster"
)

const (
	// deposalMemory is how long a deposal counts, unless it has shown that the node is faulty.
	deposalMemory = 10 * time.Minute
	// transferMemory replaces deposalMemory if an operator has demanded the deposal. That is no evidence of a fault, and
	// the operator may soon want to transfer leadership back.
	transferMemory = 10 * time.Second

	// If deposing leaders cures nothing, the followers stop complaining for firstPause. The pause doubles each time, up to
	// lastPause.
	firstPause = time.Minute
	lastPause  = 64 * time.Minute
	// Once more leaders have been deposed than faults can explain, repeatMargin replaces FailureMargin. A follower that is
	// slow itself waits for strainedMargin, half of a request's default deadline.
	repeatMargin   = 2 * FailureMargin
	strainedMargin = 5 * FailureMargin
	// electionMemory is how long after its deposal a node is barred in any case, so that it loses the next election.
	electionMemory = 10 * time.Second
)

// Deposals is a server's memory of deposed leaders. It decides which nodes should not lead, and keeps a problem that
// all nodes share from causing one election after another. The zero value is empty.
type Deposals struct {
	all []deposal // in the order of their terms
}

type deposal struct {
	cluster.Complaint
	outcome  cluster.DeposalOutcome
	at       time.Time
	isLifted bool // the node has since restarted, or has left the cluster
}

// counts reports whether the deposal still says something about its node.
func (d *deposal) counts(now time.Time) bool {
	switch {
	case d.isLifted:
		return false
	case d.Charge == cluster.FailsTransfer:
		return now.Sub(d.at) < transferMemory
	}
	return d.outcome == cluster.ProvenFaulty || now.Sub(d.at) < deposalMemory
}

// toleratedFaults returns how many of the voters may be faulty, but at least 1.
func (v Voters) toleratedFaults() int { return max(1, len(v)-v.Majority()) }

// Add records that the leader in complaint was deposed at the time at. It ignores a term that it already has.
func (d *Deposals) Add(complaint cluster.Complaint, at time.Time) {
	position, isKnown := slices.BinarySearchFunc(d.all, complaint.Against.Term, func(known deposal, term uint64) int {
		return cmp.Compare(known.Against.Term, term)
	})
	if isKnown {
		return
	}
	d.all = slices.Insert(d.all, position, deposal{Complaint: complaint, at: at})

	if len(d.all) > cluster.MaxDeposals {
		oldest := slices.IndexFunc(d.all, func(known deposal) bool { return !known.counts(at) })
		if oldest < 0 {
			oldest = max(0, slices.IndexFunc(d.all, func(known deposal) bool { return known.outcome != cluster.ProvenFaulty }))
		}
		d.all = slices.Delete(d.all, oldest, oldest+1)
	}
}

// Withdraw forgets the deposal of the leader in against, because that leader has kept its term after all.
func (d *Deposals) Withdraw(against cluster.Suspicion) {
	d.all = slices.DeleteFunc(d.all, func(known deposal) bool { return known.Against == against })
}

// Conclude records the outcome of the deposal of the leader in against, if there was one.
func (d *Deposals) Conclude(against cluster.Suspicion, outcome cluster.DeposalOutcome) {
	for i := range d.all {
		if known := &d.all[i]; known.Against == against {
			known.outcome = max(known.outcome, outcome)
		}
	}
}

// Current returns the deposals that count at now, oldest first.
func (d *Deposals) Current(now time.Time) (current []cluster.Deposal) {
	for i := range d.all {
		if known := &d.all[i]; known.counts(now) {
			current = append(current, cluster.Deposal{Complaint: known.Complaint, Outcome: known.outcome, Age: now.Sub(known.at)})
		}
	}
	return current
}

// Has reports whether the node id was deposed, so that any other node should be preferred as the leader.
func (d *Deposals) Has(id cluster.NodeID, now time.Time) bool {
	return slices.ContainsFunc(d.Current(now), func(known cluster.Deposal) bool { return known.Against.Leader == id })
}

// Bars reports whether a voter should refuse the node id its vote. That holds for a leader that was just deposed, and
// for as many others as may be faulty. After a problem that all nodes share, no candidate would otherwise be left.
func (d *Deposals) Bars(id cluster.NodeID, voters Voters, now time.Time) bool {
	isProven := func(known cluster.Deposal) int {
		if known.Outcome == cluster.ProvenFaulty {
			return 1
		}
		return 0
	}
	// A node that resigns holds up writes only for a moment, so an operator may still choose it.
	hasResigned := func(known cluster.Deposal) bool {
		return known.Charge == cluster.Resigns && known.Outcome != cluster.ProvenFaulty
	}
	ranked := slices.DeleteFunc(d.Current(now), hasResigned) // the most suspect first
	slices.SortFunc(ranked, func(a, b cluster.Deposal) int {
		return cmp.Or(cmp.Compare(isProven(b), isProven(a)), cmp.Compare(b.Against.Term, a.Against.Term))
	})

	ahead := map[cluster.NodeID]bool{} // the other nodes before known; a node may have been deposed several times
	for _, known := range ranked {
		switch {
		case known.Against.Leader != id:
			ahead[known.Against.Leader] = true
		case len(ahead) < voters.toleratedFaults() || known.Age < electionMemory:
			return true
		}
	}
	return false
}

// IsRelapse reports whether complaint, which rests on delay, is exempt from the limits of Permits. A barred node can become
// the leader again, for example if its successor crashes. That it still fails says nothing about the other nodes. But if
// the follower is slow itself, overload could have a correct node deposed again and again.
func (d *Deposals) IsRelapse(complaint cluster.Complaint, delay Delay, voters Voters, now time.Time) bool {
	leader := complaint.Against.Leader
	if complaint.Charge == cluster.NoCharge || !d.Bars(leader, voters, now) {
		return false
	}
	isProven := func(known cluster.Deposal) bool {
		return known.Against.Leader == leader && known.Outcome == cluster.ProvenFaulty
	}
	return !delay.IsStrained || slices.ContainsFunc(d.Current(now), isProven)
}

// isFromStopwatch reports whether charge rests on the followers' timing. Only those elections need to be limited.
func isFromStopwatch(charge cluster.Charge) bool {
	return charge != cluster.FailsTransfer && charge != cluster.Resigns
}

// Permits reports whether a follower may complain about charge, which rests on delay.
func (d *Deposals) Permits(charge cluster.Charge, delay Delay, voters Voters, now time.Time) bool {
	recent := 0
	for _, known := range d.Current(now) {
		if isFromStopwatch(known.Charge) && known.Age < deposalMemory {
			recent++
		}
	}

	switch {
	case charge == cluster.NoCharge:
		return false
	case charge == cluster.FailsTransfer:
		return true
	case now.Before(d.pausedUntil(voters)):
		return false
	case recent == 0:
		return true
	case recent < voters.toleratedFaults() && !delay.IsStrained: // a large cluster may have several faulty nodes in a row
		return true
	}
	// Overload delays writes under every leader, and each election would only add to it. Another one is justified only
	// if a request is about to fail.
	if delay.IsStrained {
		return delay.Excess >= strainedMargin
	}
	return delay.Excess >= repeatMargin
}

// pausedUntil returns the end of the last pause, or the zero time if there has been none since the last cure.
//
// Of any series of leaders that is longer than the tolerated faults, one is correct. So once that many leaders have
// been deposed without a cure, their successor shows that all nodes share the problem, and it stays for a while.
func (d *Deposals) pausedUntil(voters Voters) (until time.Time) {
	uncured, pause := 0, firstPause
	var last time.Time // the end of the last pause, or a later deposal
	for i := range d.all {
		known := &d.all[i]
		if known.Charge == cluster.DelaysWrites || !isFromStopwatch(known.Charge) { // no write was overdue
			continue
		}

		// Under overload, each new leader starts with empty queues, and so seems to cure its predecessor's delay. Only the
		// first such cure counts.
		isFirst := known.at.Sub(last) >= deposalMemory
		isCured := known.outcome == cluster.ProvenFaulty || known.outcome == cluster.Cured && isFirst
		if isFirst || isCured { // the earlier problem is over
			uncured = 0
			pause = firstPause
			until = time.Time{}
		}
		last = known.at
		if isCured {
			continue
		}

		uncured++
		if uncured%voters.toleratedFaults() == 0 {
			until = known.at.Add(pause)
			last = until
			pause = min(2*pause, lastPause)
		}
	}
	return until
}

// Learn adopts what a majority of the voters reports, so that no faulty node can invent a deposal or its outcome. It
// also lifts the deposals of nodes that have restarted, or are no longer voters. The reports must be from about now.
func (d *Deposals) Learn(voters Voters, reports map[cluster.NodeID]cluster.LeaderReport, now time.Time) {
	// Followers can depose one leader with different charges. But a resignation needs its own majority, or one node could
	// turn it into a deposal that limits later complaints.
	type claim struct {
		against       cluster.Suspicion
		isResignation bool
	}
	versions := map[claim][]cluster.Deposal{} // of each deposal, at most one for each voter
	for _, voter := range voters {
		isSeen := map[cluster.Suspicion]bool{}
		for _, reported := range reports[voter.Node].Deposals {
			if !isSeen[reported.Against] {
				isSeen[reported.Against] = true
				key := claim{reported.Against, reported.Charge == cluster.Resigns}
				versions[key] = append(versions[key], reported)
			}
		}
	}

	for key, all := range versions {
		if len(all) < voters.Majority() {
			continue
		}
		// Both choices take the value that a majority has reached, so at least one correct voter has.
		slices.SortStableFunc(all, func(a, b cluster.Deposal) int { return cmp.Compare(a.Age, b.Age) })
		confirmed := all[voters.Majority()-1]
		d.Add(confirmed.Complaint, now.Add(-confirmed.Age))

		slices.SortFunc(all, func(a, b cluster.Deposal) int { return cmp.Compare(b.Outcome, a.Outcome) })
		d.Conclude(key.against, all[voters.Majority()-1].Outcome)
	}

	for i := range d.all {
		known := &d.all[i]
		report, hasReported := reports[known.Against.Leader]
		hasRestarted := hasReported && report.Uptime <= now.Sub(known.at)
		if hasRestarted || !voters.Has(known.Against.Leader) {
			known.isLifted = true
		}
	}
}

// Problems returns the problem that the deposals of the node id amount to, if any.
func (d *Deposals) Problems(id cluster.NodeID, now time.Time) (problems []cluster.Problem) {
	for _, known := range d.Current(now) {
		switch {
		case known.Against.Leader != id:
		case known.Outcome == cluster.ProvenFaulty:
			return []cluster.Problem{cluster.Problemf(cluster.CannotLead, "It lost leadership in term %d, because %s. "+
				"The next leader succeeded, so this node is faulty, and leads only if no other node can. Keep its log for a "+
				"bug report, and restart it. If the problem returns, check its hardware and its DEMS binary.",
				known.Against.Term, known.Charge)}
		default:
			problems = []cluster.Problem{cluster.Problemf(cluster.Deposed, "It lost leadership in term %d, because %s. "+
				"It may only have stalled or been overloaded. If this happens often, check its machine.",
				known.Against.Term, known.Charge)}
		}
	}
	return problems
}
