package quorum

import (
	"slices"

	"dems/cluster"
)

// A command that triggers a bug in the state machine would stop every node, and again after each restart. To keep the
// cluster running, the nodes can agree to refuse the command, which means to skip it. A node first writes the refusal
// to disk, and that record is called a note. The nodes tell each other about their failures and notes in a
// cluster.Testimony. See docs/internals/decisions/bugs.md.

// Trial holds what one node knows when it decides whether to execute a log entry in full, or to refuse one of its
// commands.
//
// A client gets the outcome that a majority has voted for, so there must never be a majority for each outcome.
// Therefore a voter that may have executed the entry never helps to form a majority for refusing it, although it
// follows one that exists. A voter that has a note never executes the command. And a node that joins later becomes a
// voter only if it has the same notes as a majority (see SharesRefusals).
//
// A wrong peer may report anything. So a node refuses a command only if it has seen it fail itself, or if a majority
// has a note of it.
type Trial struct {
	Entry   cluster.Refusal // the entry and, if Failures > 0, the position of the command that failed
	Self    cluster.Incarnation
	Members []cluster.Member // the Raft configuration as of the entry
	Peers   int              // how many other nodes the cluster has now

	WasLogged bool // the node may have executed the entry, and voted on it, before it restarted
	Failures  int  // how often the command has failed on this node
	IsVoter   bool // the node is a voter now, whether or not it is one in Members
}

// Ruling says what a node should do with an entry for which it has no note.
type Ruling uint8

// The rulings.
const (
	ExecuteEntry  Ruling = iota // execute all its commands, or retry them if one has failed
	RefuseCommand               // note the refusal durably, and then apply the entry with it
	AwaitPeers                  // a majority may have refused a command, so do not vote on an execution
)

// MayDecide reports whether a failure on this node counts towards a majority for refusing the command: the node was a
// voter as of the entry, and cannot have voted on it yet. Only then does it tell its peers of a failure.
func (t *Trial) MayDecide() bool { return !t.WasLogged && slices.Contains(VotersOf(t.Members), t.Self) }

// Decide returns what to do with the entry. heard has the reports of the peers that have responded. With RefuseCommand,
// Decide also returns the refusal to write to disk.
func (t *Trial) Decide(heard []cluster.Testimony) (Ruling, cluster.Refusal) {
	if t.hasFailedOnMajority(heard) {
		return RefuseCommand, t.Entry
	}

	// The others may have refused a command already, for example while this node was down. Their notes are counted
	// among the cluster's current nodes (the witnesses), because the voters as of the entry may have left, or be a
	// minority by now.
	//
	// At least one peer is counted, because heard can include nodes that t.Peers does not. Otherwise a voter that knows
	// of no peers would be the only witness, and would take a single note from such a node for a majority.
	entryVoters := VotersOf(t.Members)
	witnesses := max(t.Peers, 1)
	withoutNote := 0
	if t.IsVoter || slices.Contains(entryVoters, t.Self) { // this node is a witness, too, and has no note
		witnesses++
		withoutNote++
	}

	copies := map[cluster.Refusal]int{} // how many voters have each note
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

	// If some peer has a note, but no majority has confirmed it, the note may be false. But voters that are down, or
	// have been replaced, may have had it as well. So the node may execute the entry only when enough are known to have
	// no note that a majority is ruled out.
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

	// A single failure may be transient, and a refusal is permanent. With several voters, a majority means at least two
	// failures. A sole voter is a majority by itself, so it has to see the command fail twice.
	isRepeated := failed > 1 || t.Failures > 1
	return isRepeated && failed >= voters.Majority()
}

// NoteIn returns the refusal in notes that belongs to t.Entry, if there is one. notes must be in log order.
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

// comparedRefusals is how many of the newest refusals SharesRefusals compares. It is less than a node keeps, because
// nodes discard old ones at different times.
const comparedRefusals = cluster.MaxRefusals / 2

// SharesRefusals reports whether a majority of voters has applied the log up to index with the same refusals as
// newcomer, a nonvoter that is about to become a voter. heard has the voters' reports.
//
// If the bug has been fixed in the meantime, a newcomer that lacks a note executes the command successfully. As a
// voter, it could then help to form a majority for executing a command that clients were told was refused.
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

// refusalsUpTo returns the prefix of notes, which are in log order, up to and including index.
func refusalsUpTo(notes []cluster.Refusal, index uint64) []cluster.Refusal {
	for len(notes) > 0 && notes[len(notes)-1].Index > index {
		notes = notes[:len(notes)-1]
	}
	return notes
}
