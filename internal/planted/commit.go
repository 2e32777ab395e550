package planted

// The bugs that leave out a condition of the early commit in package election. Random faults seldom
// lead to the histories that show them, so the tests of that package construct these.
const (
	// EarlyFormerTerm makes followers commit entries of a term before their leader's.
	EarlyFormerTerm Bug = "early-former-term"
	// EarlyNewTerm makes followers commit entries before the first one of their term is applied.
	EarlyNewTerm Bug = "early-new-term"
	// EarlyFormerVoters makes followers commit entries behind a configuration that they have not applied.
	EarlyFormerVoters Bug = "early-former-voters"
	// EarlyAnyEntry makes followers commit entries of every kind, such as the revocation of their leader.
	EarlyAnyEntry Bug = "early-any-entry"
	// EarlyAfterRestart makes followers commit without regard to the entries that they had at their start.
	EarlyAfterRestart Bug = "early-after-restart"
	// EarlyDuringSnapshot makes followers count the voters while a snapshot is about to change them.
	EarlyDuringSnapshot Bug = "early-during-snapshot"
	// EarlyMinority makes a follower and its leader a majority of any number of voters.
	EarlyMinority Bug = "early-minority"
	// EarlyNonvoter makes followers commit although they have no vote.
	EarlyNonvoter Bug = "early-nonvoter"
	// EarlyRemovedLeader makes followers count a leader that has no vote.
	EarlyRemovedLeader Bug = "early-removed-leader"
	// EarlyAnyIncarnation makes followers take the vote of another incarnation for their own.
	EarlyAnyIncarnation Bug = "early-any-incarnation"
)

// CommitBugs returns the bugs of the early commit. They are not among Bugs.
func CommitBugs() []Bug {
	return []Bug{
		EarlyFormerTerm, EarlyNewTerm, EarlyFormerVoters, EarlyAnyEntry, EarlyAfterRestart, EarlyDuringSnapshot,
		EarlyMinority, EarlyNonvoter, EarlyRemovedLeader, EarlyAnyIncarnation,
	}
}
