package election

import (
	"math/rand/v2"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// Correction: during a long election timeout, a candidate asks a voter again if the voter was not ready.
//
// Without it:
//  1. The disks are slow, so fix_election_timeout.go has raised the election timeout to many seconds.
//  2. The leader fails, and a follower campaigns. The voter that it needs rejects its pre-vote request, because that
//     voter's heartbeat timeout has not expired yet. Or a request to that voter fails.
//  3. Raft asks each voter only once per campaign. The voter is ready a moment later, but the candidate waits for the
//     whole election timeout.
//
// Removal: fix_election_timeout.go needs RequestVote to call patience.answered. Settings.PauseTolerance also
// lengthens the election timeout, so this correction is needed even without that one.
//
// Library: Raft.preElectSelf, Raft.electSelf, Raft.runCandidate.
// Test: TestCandidateAsksAgainWithinALongTimeout.

// insist calls ask, which sends a request to one voter, until ask reports a final response, the election timeout is
// near, or this node is no longer a candidate in term. It pauses for one to two heartbeat timeouts, which is how
// often Raft would ask on fast disks. On such disks, and without Settings.PauseTolerance, the first pause already
// reaches the election timeout, so ask is called only once.
func (p *patience) insist(term uint64, ask func() (isFinal bool)) {
	usual, began := p.config.HeartbeatTimeout, time.Now()
	isCandidate := func() bool {
		running := p.raft.get()
		return running != nil && running.State() == raft.Candidate && running.CurrentTerm() == term
	}

	for !ask() {
		pause := usual + rand.N(usual)
		if time.Since(began)+pause >= p.electionTimeout() || !wait.For(p.config.Work, pause) || !isCandidate() {
			return
		}
	}
}

// RequestPreVote also retries after a rejection, because the voter may not have noticed yet that its leader is gone.
// A pre-vote request carries the term after the candidate's current one.
func (r *replication) RequestPreVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestPreVoteRequest,
	response *raft.RequestPreVoteResponse,
) (err error) {
	r.patience.insist(request.Term-1, func() bool {
		*response = raft.RequestPreVoteResponse{}
		err = r.raftTransport.RequestPreVote(id, target, request, response)
		return err == nil && (response.Granted || response.Term > request.Term)
	})
	return err
}

// RequestVote retries after an error, because the voter's writes may have taken longer than messageTimeout.
func (r *replication) RequestVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestVoteRequest,
	response *raft.RequestVoteResponse,
) (err error) {
	began := time.Now()
	r.patience.insist(request.Term, func() bool {
		err = r.raftTransport.RequestVote(id, target, request, response)
		return err == nil
	})

	// The time includes the retries, because the election timeout has to last until the vote finally arrives.
	if err == nil && response.Granted {
		r.patience.answered(time.Since(began))
	}
	return err
}
