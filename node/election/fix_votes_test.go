package election

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// These tests compare the library with the corrections for elections. The file of each correction describes the
// library's flaw step by step.

// TestCrashGivesNoVoteAway crashes a node between the two writes of its vote for n2, which store the candidate and the
// term. It has voted for n3 in an earlier term, and n3 lacks committed entries.
func TestCrashGivesNoVoteAway(t *testing.T) {
	correction{file: "fix_vote_order.go", without: "votes for n3: true", with: "votes for n3: false"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			if !b.votesFor(voteRequest{candidate: "n3", term: 2, lastIndex: 1}) ||
				!b.send(appendRequest{term: 3, after: 1, commit: 3, entryTerms: []uint64{3, 3}}) {
				t.Fatal("the history is rejected")
			}
			b.stop()

			b.log = &crashingLog{Log: b.disk, writes: 3} // the term at the start, the new term, and half of the vote
			b.start()
			if b.votesFor(voteRequest{candidate: "n2", term: 4, lastIndex: 3}) {
				t.Fatal("the node has not crashed")
			}
			b.stop()

			b.log = b.disk
			b.start()
			return fmt.Sprint("votes for n3: ", b.votesFor(voteRequest{candidate: "n3", term: 4, lastIndex: 1}))
		})
}

// n4 is not in the node's configuration. If its log is newer than the node's single entry, it may have been added
// since.
func TestFollowerVotesForAVoterItDoesNotKnow(t *testing.T) {
	correction{
		file: "fix_unknown_candidate.go", without: "pre-vote: false, vote: false", with: "pre-vote: true, vote: true",
	}.test(t, func(t *testing.T, b *bench) string {
		b.start()
		if b.preVotesFor(voteRequest{candidate: "n4", term: 4, lastIndex: 1}) ||
			b.votesFor(voteRequest{candidate: "n4", term: 4, lastIndex: 1}) {
			t.Error("it supports an unknown candidate whose log is not newer")
		}
		return fmt.Sprintf("pre-vote: %t, vote: %t",
			b.preVotesFor(voteRequest{candidate: "n4", term: 4, lastIndex: 3}),
			b.votesFor(voteRequest{candidate: "n4", term: 4, lastIndex: 3}))
	})
}

// TestMisledCandidateVotes sends a candidate one heartbeat from the winner of its term, and much later a pre-vote
// request from the third node.
func TestMisledCandidateVotes(t *testing.T) {
	correction{file: "fix_stale_leader.go", without: "pre-vote: false", with: "pre-vote: true"}.test(t,
		func(t *testing.T, b *bench) string {
			b.start()
			campaign := &raft.TimeoutNowRequest{RPCHeader: headerOf("n2")}
			b.must(b.peer.TimeoutNow("n1.1", "n1", campaign, new(raft.TimeoutNowResponse)))
			synctest.Wait()
			if !b.heartbeat("n2", b.Term()) {
				t.Fatal("the heartbeat is rejected")
			}

			time.Sleep(10 * b.settings.HeartbeatTimeout)
			if isMisled := b.raft.State() == raft.Candidate && b.Leader() == "n2"; b.build == corrected && !isMisled {
				t.Fatalf("n1 is a %v with the leader %q, want a candidate with the leader n2", b.raft.State(), b.Leader())
			}
			return fmt.Sprint("pre-vote: ", b.preVotesFor(voteRequest{candidate: "n3", term: 4, lastIndex: 3}))
		})
}

// TestDeadConnectionCostsNoElection has the only other voter reject a pre-vote, and restart. The next attempt begins
// one to two election timeouts later, and any further one after two or more.
func TestDeadConnectionCostsNoElection(t *testing.T) {
	correction{
		file:    "fix_dead_connections.go",
		without: "wins the next attempt: false", with: "wins the next attempt: true",
	}.test(t, func(_ *testing.T, b *bench) string {
		n2, asked := b.network.puppet("n2"), wait.NewSignal()
		n2.intercept(func(any) error {
			asked.Set()
			return errRejected
		})
		b.start()
		<-asked
		synctest.Wait()

		b.network.breakStreams("n2")
		n2.intercept(func(any) error { return nil })
		time.Sleep(2*b.settings.HeartbeatTimeout - time.Nanosecond) // just too short for a further attempt
		synctest.Wait()
		return fmt.Sprint("wins the next attempt: ", b.IsLeader())
	})
}

func TestLeaderIsElectedOnSlowDisks(t *testing.T) {
	const write = time.Second
	for name, own := range map[string]time.Duration{"all disks": write, "the voter's disk": 0} {
		t.Run(name, func(t *testing.T) {
			correction{file: "fix_election_timeout.go", without: "elected: false", with: "elected: true"}.test(t,
				func(_ *testing.T, b *bench) string {
					// The voter needs three writes, which take longer than any unadjusted election timeout.
					b.network.puppet("n2").intercept(func(request any) error {
						if _, isVote := request.(*raft.RequestVoteRequest); isVote {
							time.Sleep(3 * write)
						}
						return nil
					})
					b.disk.takes.Store(int64(own))
					b.start()
					time.Sleep(20 * write) // enough for a failed election, and another with a longer timeout
					return fmt.Sprint("elected: ", b.IsLeader())
				})
		})
	}
}

// TestCandidateAsksAgainWithinALongTimeout has the only other voter reject a pre-vote or fail a vote, and be ready
// immediately afterwards. Both builds have the long election timeout of a slow disk.
func TestCandidateAsksAgainWithinALongTimeout(t *testing.T) {
	const write = time.Second
	for name, first := range map[string]struct {
		isVote bool
		err    error
	}{
		"rejected pre-vote": {isVote: false, err: errRejected},
		"failed vote":       {isVote: true, err: errDown},
	} {
		t.Run(name, func(t *testing.T) {
			correction{file: "fix_vote_retries.go", without: "elected: false", with: "elected: true"}.test(t,
				func(_ *testing.T, b *bench) string {
					n2, asked := b.network.puppet("n2"), wait.NewSignal()
					n2.intercept(func(request any) error {
						if _, isVote := request.(*raft.RequestVoteRequest); isVote != first.isVote {
							return nil
						}
						asked.Set()
						return first.err
					})

					b.disk.takes.Store(int64(write))
					b.start()
					if b.build == library { // a Member has raised the timeout itself
						settings := b.raft.ReloadableConfig()
						settings.ElectionTimeout = electionWrites * write
						b.must(b.raft.ReloadConfig(settings))
					}
					<-asked
					synctest.Wait()
					n2.intercept(func(any) error { return nil })

					// This allows for one pause and the candidate's three writes, but not for another campaign.
					time.Sleep(2*b.settings.HeartbeatTimeout + 3*write)
					synctest.Wait()
					return fmt.Sprint("elected: ", b.IsLeader())
				})
		})
	}
}
