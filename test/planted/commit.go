package planted

const (
	earlyCommit = "node/election/early_commit.go"
	isMajority  = "return selfVotes && leaderVotes && areEnough"
)

// The bugs that leave out a condition of the early commit in package election. Random faults seldom
// lead to the histories that show them, so the tests of that package construct these.
var (
	// EarlyFormerTerm makes followers commit entries of a term before their leader's.
	EarlyFormerTerm = Commits.add("early-former-term", never(earlyCommit, "last.Term != request.Term"))
	// EarlyNewTerm makes followers commit entries before the first one of their term is applied.
	EarlyNewTerm = Commits.add("early-new-term", after(earlyCommit, "case raft.LogNoop:", "return false"))
	// EarlyFormerVoters makes followers commit entries behind a configuration that they have not applied.
	EarlyFormerVoters = Commits.add("early-former-voters", after(earlyCommit, "case raft.LogConfiguration:", "return false"))
	// EarlyAnyEntry makes followers commit entries of every kind, such as the revocation of their leader.
	EarlyAnyEntry = Commits.add("early-any-entry", after(earlyCommit, "case raft.LogCommand:", "return false"))
	// EarlyAfterRestart makes followers commit without regard to the entries that they had at their start.
	EarlyAfterRestart = Commits.add("early-after-restart",
		before(earlyCommit, "return &earlyCommit{", "return &earlyCommit{raft: r, self: self}"))
	// EarlyDuringSnapshot makes followers count the voters while a snapshot is about to change them.
	EarlyDuringSnapshot = Commits.add("early-during-snapshot",
		before("node/election/inbox.go", "in.settle() // the next request must be checked", "return"))
	// EarlyMinority makes a follower and its leader a majority of any number of voters.
	EarlyMinority = Commits.add("early-minority", before(earlyCommit, isMajority, "areEnough = true"))
	// EarlyNonvoter makes followers commit although they have no vote.
	EarlyNonvoter = Commits.add("early-nonvoter",
		before(earlyCommit, isMajority, "selfVotes, areEnough = true, voters.Majority() <= 2"))
	// EarlyRemovedLeader makes followers count a leader that has no vote.
	EarlyRemovedLeader = Commits.add("early-removed-leader",
		before(earlyCommit, isMajority, "leaderVotes, areEnough = true, voters.Majority() <= 2"))
	// EarlyAnyIncarnation makes followers take the vote of another incarnation for their own.
	EarlyAnyIncarnation = Commits.add("early-any-incarnation",
		before(earlyCommit, isMajority, "selfVotes = voters.Has(e.self.Node)"))
)
