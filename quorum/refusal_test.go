package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"dems/cluster"
	"dems/test/testscale"
)

var refusedX = cluster.Refusal{Index: 7, Term: 2, Position: 1}

// juror is a node in the model of one entry. Any execution may fail or succeed, which covers passing faults and
// programs that an upgrade repairs or breaks. A hang is a failure after which the node restarts. It may be false, and the
// execution may end before the process does.
type juror uint16

const (
	wasLogged juror = 1 << iota
	failedOnce
	failedTwice
	hasApplied // since its start
	hasNote
	hasReported // peers may act on an old answer at any later time
	votedExecuted
	votedRefused
	isSuccessor
	isNonvoter
	isUnvoted // its record says so
	isLiar    // it votes for both outcomes, and may tell each peer anything
)

func (j juror) is(bits juror) bool { return j&bits != 0 }

// jury is a state of the model.
type jury struct {
	size              int
	nodes             [5]juror
	isSound           bool // no execution fails
	failures          int  // of different voters, or of a sole one
	executed, refused bool // what a client may have been told
}

// omission leaves a condition out of the rule, by falsifying what the rule is told.
type omission struct {
	trial       func(*Trial, []cluster.Testimony) []cluster.Testimony
	losesNotes  bool
	promotes    bool // without SharesRefusals
	keepsRecord bool // when it votes
	votesLate   bool // on an execution that it has reported as a hang
}

func (j *jury) name(i int) cluster.Incarnation {
	name := cluster.Incarnation{Node: cluster.NodeID(rune('a' + i)), Number: 1}
	if j.nodes[i].is(isSuccessor) {
		name.Number++
	}
	return name
}

func (j *jury) testimony(i int) cluster.Testimony {
	n := j.nodes[i]
	said := cluster.Testimony{Node: j.name(i), IsVoter: !n.is(isNonvoter)}
	if n.is(hasApplied) {
		said.Applied = refusedX.Index
	}
	if n.is(hasReported) {
		said.Failing = refusedX
	}
	if n.is(hasNote) {
		said.Notes = []cluster.Refusal{refusedX}
	}
	return said
}

func (j *jury) trial(i int) Trial {
	n := j.nodes[i]
	t := Trial{Entry: refusedX, Self: j.name(i), Peers: j.size - 1, WasLogged: n.is(wasLogged)}
	t.IsVoter = !n.is(isNonvoter)
	for k := range j.size {
		t.Members = append(t.Members, cluster.Member{ID: j.name(k).Node, Incarnation: 1, Suffrage: cluster.Voter})
	}
	for _, failure := range []juror{failedOnce, failedTwice} {
		if n.is(failure) {
			t.Failures++
		}
	}
	return t
}

func (j *jury) voters(with juror) (voters Voters) {
	for i, n := range j.nodes[:j.size] {
		if !n.is(isNonvoter) && n&with == with {
			voters = append(voters, j.name(i))
		}
	}
	return voters
}

// with returns the state in which a node is another. Nodes are alike, so their order does not matter.
func (j jury) with(i int, n juror) jury {
	j.nodes[i] = n
	majority := j.voters(0).Majority()
	j.executed = j.executed || len(j.voters(votedExecuted)) >= majority
	j.refused = j.refused || len(j.voters(votedRefused)) >= majority
	slices.Sort(j.nodes[:j.size])
	return j
}

// steps returns what can happen next to a node, and the fault that one of its steps would be.
func (j jury) steps(i int, without omission) (next []jury, fault string) {
	n := j.nodes[i]
	if n.is(isLiar) {
		return nil, ""
	}
	if n.is(isUnvoted) { // with its record and the same program
		next = append(next, j.with(i, n&^hasApplied))
	}

	restarted := n&^(failedOnce|failedTwice|hasApplied|isUnvoted) | wasLogged
	if n.is(isNonvoter) { // nobody has counted its vote
		restarted &^= votedExecuted | votedRefused
	}
	if without.losesNotes {
		restarted &^= hasNote
	}
	next = append(next, j.with(i, restarted))
	if j.size > 2 && len(j.voters(0)) == j.size {
		next = append(next, j.with(i, isSuccessor|isNonvoter))
	}

	for _, heard := range j.hearings(i) {
		switch {
		case n.is(hasApplied):
			if without.promotes || SharesRefusals(new(j.testimony(i)), refusedX.Index, j.voters(0), heard) {
				next = append(next, j.with(i, n&^isNonvoter))
			}
		case n.is(hasNote):
			next = append(next, j.with(i, n&^isUnvoted|hasApplied|votedRefused))
		default:
			more, found := j.rule(i, heard, without)
			next, fault = append(next, more...), cmp.Or(fault, found)
		}
	}
	return next, fault
}

// hearings returns all that a node may hear when it asks its peers.
func (j jury) hearings(i int) [][]cluster.Testimony {
	all := [][]cluster.Testimony{nil}
	for k, peer := range j.nodes[:j.size] {
		claims := []juror{peer}
		if k == i {
			continue
		} else if peer.is(isLiar) {
			claims = []juror{hasApplied, hasReported, hasNote | hasApplied, isNonvoter}
		}

		for _, heard := range all {
			for _, j.nodes[k] = range claims {
				all = append(all, append(slices.Clone(heard), j.testimony(k)))
			}
		}
	}
	return all
}

// rule is steps for a node that is at the entry, and has no note.
func (j jury) rule(i int, heard []cluster.Testimony, without omission) (next []jury, fault string) {
	n, trial, hearsAll := j.nodes[i], j.trial(i), len(heard) == j.size-1
	if without.trial != nil {
		heard = without.trial(&trial, heard)
	}

	ruling, _ := trial.Decide(heard)
	liars := len(j.voters(isLiar))
	switch {
	case ruling == AwaitPeers && hearsAll && len(j.voters(isSuccessor)) == 0 && len(j.voters(0)) == j.size && !hearsNonvoter(heard):
		return nil, "a node waits although all voters answer"
	case ruling == RefuseCommand && j.failures+liars < max(2, Majority(j.size)):
		return nil, "a passing fault or a lie is made permanent"
	case ruling == RefuseCommand:
		return []jury{j.with(i, n&^(failedOnce|failedTwice)|hasNote)}, ""
	case ruling == ExecuteEntry && j.refused && hearsAll && liars == 0:
		return nil, "a refused command returns on a node"
	}

	if voted := n&^(failedOnce|failedTwice) | hasApplied | votedExecuted; ruling == ExecuteEntry {
		if !without.keepsRecord {
			voted &^= isUnvoted
		}
		next = append(next, j.with(i, voted))
	}
	if j.isSound {
		return next, ""
	}

	if j.size == 1 || trial.MayDecide() && !n.is(hasReported) {
		j.failures = min(j.failures+1, max(2, Majority(j.size)))
	}
	if trial.MayDecide() {
		n |= hasReported | isUnvoted
	}
	if n.is(failedOnce) {
		n |= failedTwice
	}
	if without.votesLate {
		next = append(next, j.with(i, n|failedOnce|hasApplied|votedExecuted))
	}
	return append(next, j.with(i, n|failedOnce)), ""
}

func hearsNonvoter(heard []cluster.Testimony) bool {
	return slices.ContainsFunc(heard, func(peer cluster.Testimony) bool { return !peer.IsVoter })
}

// withLiars returns the first state of a cluster in which as many nodes lie as can be outvoted.
func withLiars(size int, isSound bool) jury {
	j := jury{size: size, isSound: isSound}
	for range (size - 1) / 2 {
		j = j.with(0, isLiar|votedExecuted|votedRefused)
	}
	return j
}

// explore visits every state that follows first, up to the first fault.
func explore(first jury, without omission) (states, refusals int, fault string) {
	queue, size := []jury{first}, first.size
	isOutvoted := first.isSound || len(first.voters(isLiar)) == 0 // liars and a node that fails alone are a majority
	seen := map[jury]jury{queue[0]: {}}                           // with the state before
	history := func(j jury) (steps string) {
		for ; j.size > 0; j = seen[j] {
			steps = fmt.Sprintf("\n%012b", j.nodes[:size]) + steps
		}
		return steps
	}

	for ; len(queue) > 0; queue = queue[1:] {
		j := queue[0]
		if j.executed && j.refused && isOutvoted {
			return len(seen), refusals, "clients are told both outcomes" + history(j)
		}
		if j.refused {
			refusals++
		}

		for i := range size {
			next, fault := j.steps(i, without)
			if fault != "" {
				return len(seen), refusals, fault + history(j)
			}
			for _, state := range next {
				if _, isSeen := seen[state]; !isSeen {
					seen[state], queue = j, append(queue, state)
				}
			}
		}
	}
	return len(seen), refusals, ""
}

func TestRefusalsAgainstModel(t *testing.T) {
	for size := 1; size <= testscale.Of(3, 4); size++ {
		states, refusals, fault := explore(jury{size: size}, omission{})
		t.Logf("%d nodes: %d states, %d with a refusal", size, states, refusals)
		if fault != "" || refusals == 0 {
			t.Errorf("%d nodes: %s", size, fault)
		}
	}
}

func TestFalseTestimonyAgainstModel(t *testing.T) {
	for _, first := range []jury{withLiars(3, true), withLiars(4, true), withLiars(5, true), withLiars(3, false)} {
		states, refusals, fault := explore(first, omission{})
		t.Logf("%d nodes: %d states, %d with a refusal", first.size, states, refusals)
		if fault != "" || first.isSound != (refusals == 0) {
			t.Errorf("%d nodes: %s", first.size, fault)
		}
	}

	believesOneNote := func(t *Trial, heard []cluster.Testimony) []cluster.Testimony {
		if slices.ContainsFunc(heard, func(peer cluster.Testimony) bool { return len(peer.Notes) > 0 }) {
			t.Failures++
		}
		return heard
	}
	if _, _, fault := explore(withLiars(3, true), omission{trial: believesOneNote}); fault == "" {
		t.Error("the model finds no fault if a node takes a note for its own failure")
	}
}

// A majority of the entry's voters is one node here.
func TestFalseNoteOnAnEntryFromBeforeTheClusterGrew(t *testing.T) {
	j := jury{size: 3, nodes: [5]juror{wasLogged | hasApplied, wasLogged | hasApplied, hasNote}}
	for i := range 2 {
		trial := j.trial(i)
		trial.Members = trial.Members[:1]
		alone, _ := trial.Decide([]cluster.Testimony{j.testimony(2)})
		contradicted, _ := trial.Decide([]cluster.Testimony{j.testimony(2), j.testimony(1 - i)})
		if alone != AwaitPeers || contradicted != ExecuteEntry {
			t.Errorf("node %d rules %d, and then %d", i, alone, contradicted)
		}
	}
}

func TestEachConditionOfRefusalsAgainstModel(t *testing.T) {
	told := func(change func(*Trial)) omission {
		return omission{trial: func(t *Trial, heard []cluster.Testimony) []cluster.Testimony {
			change(t)
			return heard
		}}
	}
	hearing := func(change func(*cluster.Testimony)) omission {
		return omission{trial: func(_ *Trial, heard []cluster.Testimony) []cluster.Testimony {
			for i := range heard {
				change(&heard[i])
			}
			return heard
		}}
	}
	twice := func(_ *Trial, heard []cluster.Testimony) []cluster.Testimony {
		for _, peer := range heard {
			if len(peer.Notes) > 0 {
				heard = append(heard, peer)
			}
		}
		return heard
	}

	for condition, without := range map[string]omission{
		"the entry was not in the log at the start": told(func(t *Trial) { t.WasLogged = false }),
		"the node was a voter at the entry":         told(func(t *Trial) { t.Self.Number = 1 }),
		"a sole voter fails twice":                  told(func(t *Trial) { t.Failures *= 2 }),
		"the node has failed itself":                told(func(t *Trial) { t.Failures = max(t.Failures, 1) }),
		"a majority has failed":                     hearing(func(peer *cluster.Testimony) { peer.Failing = refusedX }),
		"the notes of peers count":                  hearing(func(peer *cluster.Testimony) { peer.Notes = nil }),
		"a nonvoter does not count":                 hearing(func(peer *cluster.Testimony) { peer.IsVoter = true }),
		"only a majority's note is adopted":         {trial: twice},
		"a note is durable":                         {losesNotes: true},
		"a newcomer shares a majority's refusals":   {promotes: true},
		"a vote ends the record of a failure":       {keepsRecord: true},
		"a hang that ends late gives no vote":       {votesLate: true},
	} {
		_, _, alone := explore(jury{size: 1}, without)
		if _, _, fault := explore(jury{size: 3}, without); fault+alone == "" {
			t.Errorf("the model finds no fault without the condition that %s", condition)
		}
	}
}

func TestRulingsOnFailedCommands(t *testing.T) {
	const dead = ^juror(0)
	for name, test := range map[string]struct {
		nodes []juror // the first one rules
		want  Ruling
	}{
		"two of three fail":                   {[]juror{failedOnce, hasReported, dead}, RefuseCommand},
		"two of five fail":                    {[]juror{failedOnce, hasReported, 0, 0, 0}, ExecuteEntry},
		"a bad upgrade":                       {[]juror{wasLogged | failedOnce, wasLogged, hasReported}, ExecuteEntry},
		"a passing fault beside a dead node":  {[]juror{failedOnce, hasApplied, dead}, ExecuteEntry},
		"a repaired node catches up":          {[]juror{wasLogged, hasNote, hasNote}, RefuseCommand},
		"one note may be false":               {[]juror{0, hasNote, dead}, AwaitPeers},
		"one note is false":                   {[]juror{0, hasNote, hasApplied}, ExecuteEntry},
		"its failure completes the majority":  {[]juror{failedOnce, hasNote, dead}, RefuseCommand},
		"it may have executed the command":    {[]juror{wasLogged, hasNote, dead}, AwaitPeers},
		"a note that never got a majority":    {[]juror{wasLogged, hasNote, wasLogged}, ExecuteEntry},
		"a successor between two that differ": {[]juror{isSuccessor | isNonvoter, hasNote, hasApplied}, AwaitPeers},
	} {
		j := jury{size: len(test.nodes)}
		copy(j.nodes[:], test.nodes)
		var heard []cluster.Testimony
		for i := 1; i < j.size; i++ {
			if j.nodes[i] != dead {
				heard = append(heard, j.testimony(i))
			}
		}

		trial := j.trial(0)
		if got, _ := trial.Decide(heard); got != test.want {
			t.Errorf("%s: ruling %d, not %d", name, got, test.want)
		}
	}

	j := jury{size: 3, nodes: [5]juror{failedOnce, hasReported}}
	for _, other := range []cluster.Refusal{{Index: 8, Term: 2, Position: 1}, {Index: 7, Term: 3, Position: 1}, {Index: 7, Term: 2}} {
		trial := j.trial(0)
		trial.Entry = other
		if got, _ := trial.Decide([]cluster.Testimony{j.testimony(1)}); got != ExecuteEntry {
			t.Errorf("a failure at %+v is taken for the peer's", other)
		}
	}
}
