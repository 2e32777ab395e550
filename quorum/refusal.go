package quorum

import (
	"slices"

	"dems/cluster"
)

// Trial is one node's view of an entry in which a command may have to be refused.
//
// A client is answered when a majority has voted alike. So it is enough that no voter changes sides, except to follow a
// majority. A voter that may have executed the entry never helps to refuse it, and one that has noted a refusal never
// executes the command. Later voters are promoted only with the refusals of a majority (SharesRefusals).
//
// Any testimony may be false. So a node refuses only what has failed on itself, or what a majority has noted.
type Trial struct {
	Entry   cluster.Refusal // Position counts only after a failure
	Self    cluster.Incarnation
	Members []cluster.Member // at the entry
	Peers   int              // how many other nodes the cluster has now

	WasLogged bool // the node may have executed the entry before its start
	Failures  int  // how often the command at Position has failed
	IsVoter   bool // the node is a voter now, even if it was none at the entry
}

// Ruling is what a node without a note does with an entry.
type Ruling uint8

// The rulings.
const (
	ExecuteEntry  Ruling = iota // after a failure, that is to try again
	RefuseCommand               // note the refusal durably, and then apply the entry with it
	AwaitPeers                  // a majority may have refused a command, so do not vote on an execution
)

// MayDecide reports whether the node may help to refuse a command. Only then does it tell its peers of a failure.
func (t *Trial) MayDecide() bool { return !t.WasLogged && slices.Contains(VotersOf(t.Members), t.Self) }

// Decide rules on the entry by what the peers in heard have said. With RefuseCommand it returns the refusal.
func (t *Trial) Decide(heard []cluster.Testimony) (Ruling, cluster.Refusal) {
	if t.hasFailedOnMajority(heard) {
		return RefuseCommand, t.Entry
	}

	// Notes are counted among the present nodes. The entry's voters may be gone, or be a minority by now.
	entryVoters := VotersOf(t.Members)
	witnesses := max(t.Peers, 1)
	withoutNote := 0
	if t.IsVoter || slices.Contains(entryVoters, t.Self) { // this node is a witness, too, and has no note
		witnesses++
		withoutNote++
	}

	copies := map[cluster.Refusal]int{}
	for i := range heard {
		peer := &heard[i]
		if !peer.IsVoter { // its refusals have not been compared with a majority's yet
			continue
		}

		note, hasNote := t.NoteIn(peer.Notes)
		switch {
		case hasNote:
			copies[note]++
			if copies[note] >= Majority(witnesses) {
				return RefuseCommand, note
			}
		case slices.Contains(entryVoters, peer.Node), peer.Applied >= t.Entry.Index:
			// It would have the note if it had taken part in a refusal. A later voter that has not reached the entry
			// knows nothing either way.
			withoutNote++
		}
	}

	// Some peer has a note, but no majority has confirmed it. Voters that are silent, or were emptied, may have had the
	// note as well. So the node may vote only when enough have denied it to rule out a majority.
	all := max(len(entryVoters), witnesses)
	mayHaveNote := all - withoutNote
	if len(copies) > 0 && mayHaveNote >= Majority(all) {
		return AwaitPeers, cluster.Refusal{}
	}
	return ExecuteEntry, cluster.Refusal{}
}

// hasFailedOnMajority reports whether the command has failed on a majority of the voters that includes this node.
func (t *Trial) hasFailedOnMajority(heard []cluster.Testimony) bool {
	if t.Failures == 0 || !t.MayDecide() {
		return false
	}

	voters := VotersOf(t.Members)
	failed := 1 // this node
	for i := range heard {
		peer := &heard[i]
		agrees := peer.Failing == t.Entry || slices.Contains(peer.Notes, t.Entry)
		if agrees && slices.Contains(voters, peer.Node) {
			failed++
		}
	}

	isRepeated := failed > 1 || t.Failures > 1 // a sole voter has nobody who would get past a passing fault
	return isRepeated && failed >= voters.Majority()
}

// NoteIn returns the refusal that concerns the entry, of some in the order of the log.
func (t *Trial) NoteIn(notes []cluster.Refusal) (cluster.Refusal, bool) {
	notes = refusalsUpTo(notes, t.Entry.Index)
	if len(notes) == 0 {
		return cluster.Refusal{}, false
	}
	if last := notes[len(notes)-1]; last.Index == t.Entry.Index && last.Term == t.Entry.Term {
		return last, true
	}
	return cluster.Refusal{}, false
}

// comparedRefusals is how many refusals SharesRefusals compares. Nodes forget old ones at different times.
const comparedRefusals = cluster.MaxRefusals / 2

// SharesRefusals reports whether a majority of the voters has applied an index with the same refusals as a node that is
// to be promoted. With a repaired program, that node executes what it has no note of, and could so change a majority.
func SharesRefusals(newcomer *cluster.Testimony, index uint64, voters Voters, heard []cluster.Testimony) bool {
	newest := func(of *cluster.Testimony) []cluster.Refusal {
		notes := refusalsUpTo(of.Notes, index)
		return notes[max(0, len(notes)-comparedRefusals):]
	}

	sharing := 0
	for i := range heard {
		peer := &heard[i]
		isVoterAtIndex := slices.Contains(voters, peer.Node) && peer.Applied >= index
		if isVoterAtIndex && slices.Equal(newest(peer), newest(newcomer)) {
			sharing++
		}
	}
	return sharing >= voters.Majority()
}

func refusalsUpTo(notes []cluster.Refusal, index uint64) []cluster.Refusal {
	for len(notes) > 0 && notes[len(notes)-1].Index > index {
		notes = notes[:len(notes)-1]
	}
	return notes
}
