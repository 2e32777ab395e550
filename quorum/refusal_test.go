package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"dems/cluster"
	"dems/test/testscale"
)

// If a command triggers a bug, the nodes can agree to refuse it (see Trial). Each tells its peers in a Testimony whether
// the command has failed on it, and whether it has a note, which is the durable record of a refusal. Clients must never
// be told both that the command was executed and that it was refused. These tests check that by visiting every state of
// a small model.

// theCommand identifies the one command that the model is about. The numbers are arbitrary.
var theCommand = cluster.Refusal{Index: 7, Term: 2, Position: 1}

// modelNode is the state of one node, as a set of flags. Any execution may fail or succeed, which covers temporary
// faults, and upgrades that fix or introduce a bug. A hang is a failure after which the node restarts. A slow execution
// can be mistaken for a hang, and then finish before the process exits.
type modelNode uint16

const (
	wasLogged modelNode = 1 << iota // the entry was in its log when it started, so it may have executed it before
	failedOnce
	failedTwice
	hasApplied  // since its start
	hasNote     // it has recorded the refusal on disk
	hasReported // it has told peers of its failure; they may act on that at any later time
	votedExecuted
	votedRefused
	isSuccessor // it was replaced, so this incarnation was no voter at the entry
	isNonvoter
	hasFailureRecord // its record of a failure shows, even after a restart, that it has not voted
	isLiar           // it votes for both outcomes, and may tell each peer anything
)

func (m modelNode) is(bits modelNode) bool { return m&bits != 0 }

// modelState is a state of the model.
type modelState struct {
	size              int
	nodes             [5]modelNode
	neverFails        bool // the command succeeds in every execution
	failures          int  // on how many voters the command has failed; with a sole voter, how often
	executed, refused bool // what a client may have been told
}

// omission disables one safeguard of the protocol, so that a test can show that the safeguard is needed. The zero
// omission disables none.
type omission struct {
	input       func(*Trial, []cluster.Testimony) []cluster.Testimony // alters the input of Trial.Decide
	losesNotes  bool                                                  // a node loses its notes at a restart
	promotes    bool                                                  // a nonvoter becomes a voter without the check SharesRefusals
	keepsRecord bool                                                  // a node keeps its record of a failure when it votes
	votesLate   bool                                                  // a node votes on an execution that it has reported as a hang
}

func (m *modelState) name(i int) cluster.Incarnation {
	name := cluster.Incarnation{Node: cluster.NodeID(rune('a' + i)), Number: 1}
	if m.nodes[i].is(isSuccessor) {
		name.Number++
	}
	return name
}

func (m *modelState) testimony(i int) cluster.Testimony {
	n := m.nodes[i]
	said := cluster.Testimony{Node: m.name(i), IsVoter: !n.is(isNonvoter)}
	if n.is(hasApplied) {
		said.Applied = theCommand.Index
	}
	if n.is(hasReported) {
		said.Failing = theCommand
	}
	if n.is(hasNote) {
		said.Notes = []cluster.Refusal{theCommand}
	}
	return said
}

func (m *modelState) input(i int) Trial {
	n := m.nodes[i]
	t := Trial{Entry: theCommand, Self: m.name(i), Peers: m.size - 1, WasLogged: n.is(wasLogged)}
	t.IsVoter = !n.is(isNonvoter)
	for k := range m.size {
		t.Members = append(t.Members, cluster.Member{ID: m.name(k).Node, Incarnation: 1, Suffrage: cluster.Voter})
	}
	for _, failure := range []modelNode{failedOnce, failedTwice} {
		if n.is(failure) {
			t.Failures++
		}
	}
	return t
}

// voters returns the voters that have all the flags in with, so every voter for 0.
func (m *modelState) voters(with modelNode) (voters Voters) {
	for i, n := range m.nodes[:m.size] {
		if !n.is(isNonvoter) && n&with == with {
			voters = append(voters, m.name(i))
		}
	}
	return voters
}

// with returns the state in which node i has become n. Nodes are interchangeable, so they are sorted, which reduces the
// number of states.
func (m modelState) with(i int, n modelNode) modelState {
	m.nodes[i] = n
	majority := m.voters(0).Majority()
	m.executed = m.executed || len(m.voters(votedExecuted)) >= majority
	m.refused = m.refused || len(m.voters(votedRefused)) >= majority
	slices.Sort(m.nodes[:m.size])
	return m
}

// steps returns the states that can follow from one step of node i, and the violation, if a step would be one.
func (m modelState) steps(i int, without omission) (next []modelState, violation string) {
	n := m.nodes[i]
	if n.is(isLiar) {
		return nil, ""
	}
	if n.is(hasFailureRecord) { // it restarts with the same binary, and its record stays valid
		next = append(next, m.with(i, n&^hasApplied))
	}

	// It restarts without a valid record.
	restarted := n&^(failedOnce|failedTwice|hasApplied|hasFailureRecord) | wasLogged
	if n.is(isNonvoter) { // nobody has counted its vote
		restarted &^= votedExecuted | votedRefused
	}
	if without.losesNotes {
		restarted &^= hasNote
	}
	next = append(next, m.with(i, restarted))
	if m.size > 2 && len(m.voters(0)) == m.size { // it is replaced, which takes two other voters
		next = append(next, m.with(i, isSuccessor|isNonvoter))
	}

	for _, heard := range m.possibleReports(i) {
		switch {
		case n.is(hasApplied): // a nonvoter can now be promoted
			if without.promotes || SharesRefusals(new(m.testimony(i)), theCommand.Index, m.voters(0), heard) {
				next = append(next, m.with(i, n&^isNonvoter))
			}
		case n.is(hasNote):
			next = append(next, m.with(i, n&^hasFailureRecord|hasApplied|votedRefused))
		default:
			more, found := m.rule(i, heard, without)
			next, violation = append(next, more...), cmp.Or(violation, found)
		}
	}
	return next, violation
}

// possibleReports returns every set of testimonies that node i may get when it asks its peers. Any peer may be silent, and a
// liar may claim any of several states.
func (m modelState) possibleReports(i int) [][]cluster.Testimony {
	all := [][]cluster.Testimony{nil}
	for k, peer := range m.nodes[:m.size] {
		claims := []modelNode{peer}
		if k == i {
			continue
		} else if peer.is(isLiar) {
			claims = []modelNode{hasApplied, hasReported, hasNote | hasApplied, isNonvoter}
		}

		for _, heard := range all {
			for _, claim := range claims {
				m.nodes[k] = claim // m is a copy, so this only sets up the testimony
				all = append(all, append(slices.Clone(heard), m.testimony(k)))
			}
		}
	}
	return all
}

// rule returns the results of steps for a node i that has reached the entry without a note, and so calls Trial.Decide
// with heard.
func (m modelState) rule(i int, heard []cluster.Testimony, without omission) (next []modelState, violation string) {
	n := m.nodes[i]
	input := m.input(i)
	hearsAll := len(heard) == m.size-1
	if without.input != nil {
		heard = without.input(&input, heard)
	}

	ruling, _ := input.Decide(heard)
	liars := len(m.voters(isLiar))
	switch {
	case ruling == AwaitPeers && hearsAll && len(m.voters(isSuccessor)) == 0 && len(m.voters(0)) == m.size && !hearsNonvoter(heard):
		return nil, "a node waits although all voters answer"
	case ruling == RefuseCommand && m.failures+liars < max(2, Majority(m.size)):
		return nil, "a transient fault or a lie is made permanent"
	case ruling == RefuseCommand:
		return []modelState{m.with(i, n&^(failedOnce|failedTwice)|hasNote)}, ""
	case ruling == ExecuteEntry && m.refused && hearsAll && liars == 0:
		return nil, "a refused command returns on a node"
	}

	// The execution succeeds.
	if voted := n&^(failedOnce|failedTwice) | hasApplied | votedExecuted; ruling == ExecuteEntry {
		if !without.keepsRecord {
			voted &^= hasFailureRecord
		}
		next = append(next, m.with(i, voted))
	}
	if m.neverFails {
		return next, ""
	}

	// Or it fails. A refusal needs failures on a majority, and at least two, so counting further would only add states.
	if m.size == 1 || input.MayDecide() && !n.is(hasReported) {
		m.failures = min(m.failures+1, max(2, Majority(m.size)))
	}
	if input.MayDecide() {
		n |= hasReported | hasFailureRecord
	}
	if n.is(failedOnce) {
		n |= failedTwice
	}
	if without.votesLate {
		next = append(next, m.with(i, n|failedOnce|hasApplied|votedExecuted))
	}
	return append(next, m.with(i, n|failedOnce)), ""
}

func hearsNonvoter(heard []cluster.Testimony) bool {
	return slices.ContainsFunc(heard, func(peer cluster.Testimony) bool { return !peer.IsVoter })
}

// withLiars returns the first state of a cluster in which as many nodes lie as can be outvoted.
func withLiars(size int, neverFails bool) modelState {
	m := modelState{size: size, neverFails: neverFails}
	for range (size - 1) / 2 {
		m = m.with(0, isLiar|votedExecuted|votedRefused) // sorting moves each liar to the end
	}
	return m
}

// explore visits every state that follows first, up to the first violation. It returns how many states it has seen, and
// in how many of them clients were told of a refusal.
func explore(first modelState, without omission) (states, refusals int, violation string) {
	queue, size := []modelState{first}, first.size
	// Liars and a node on which the command fails can be a majority together, and then nothing is guaranteed. So
	// conflicting outcomes are a violation only if there are no liars, or no failures.
	mustAgree := first.neverFails || len(first.voters(isLiar)) == 0
	seen := map[modelState]modelState{queue[0]: {}} // maps each state to the one before
	history := func(m modelState) (steps string) {
		for ; m.size > 0; m = seen[m] {
			steps = fmt.Sprintf("\n%012b", m.nodes[:size]) + steps // the 12 flags of each node
		}
		return steps
	}

	for ; len(queue) > 0; queue = queue[1:] {
		m := queue[0]
		if m.executed && m.refused && mustAgree {
			return len(seen), refusals, "clients are told both outcomes" + history(m)
		}
		if m.refused {
			refusals++
		}

		for i := range size {
			next, violation := m.steps(i, without)
			if violation != "" {
				return len(seen), refusals, violation + history(m)
			}
			for _, state := range next {
				if _, isSeen := seen[state]; !isSeen {
					seen[state], queue = m, append(queue, state)
				}
			}
		}
	}
	return len(seen), refusals, ""
}

func TestRefusalsAgainstModel(t *testing.T) {
	for size := 1; size <= testscale.Of(3, 4); size++ {
		states, refusals, violation := explore(modelState{size: size}, omission{})
		t.Logf("%d nodes: %d states, %d with a refusal", size, states, refusals)
		if violation != "" || refusals == 0 {
			t.Errorf("%d nodes: %s", size, violation)
		}
	}
}

// Liars alone cannot get a command refused that never fails.
func TestFalseTestimonyAgainstModel(t *testing.T) {
	const neverFails, mayFail = true, false
	for _, first := range []modelState{
		withLiars(3, neverFails), withLiars(4, neverFails), withLiars(5, neverFails), withLiars(3, mayFail),
	} {
		states, refusals, violation := explore(first, omission{})
		t.Logf("%d nodes: %d states, %d with a refusal", first.size, states, refusals)
		if violation != "" || first.neverFails != (refusals == 0) {
			t.Errorf("%d nodes: %s", first.size, violation)
		}
	}

	believesOneNote := func(t *Trial, heard []cluster.Testimony) []cluster.Testimony {
		if slices.ContainsFunc(heard, func(peer cluster.Testimony) bool { return len(peer.Notes) > 0 }) {
			t.Failures++
		}
		return heard
	}
	if _, _, violation := explore(withLiars(3, neverFails), omission{input: believesOneNote}); violation == "" {
		t.Error("the model finds no violation if a node takes a note for its own failure")
	}
}

// The entry is from when the cluster had one voter, so one node is a majority of its voters. The third node's false
// note still refuses nothing: each of the other two waits until it hears that the other has no note.
func TestFalseNoteOnAnEntryFromBeforeTheClusterGrew(t *testing.T) {
	m := modelState{size: 3, nodes: [5]modelNode{wasLogged | hasApplied, wasLogged | hasApplied, hasNote}}
	for i := range 2 {
		input := m.input(i)
		input.Members = input.Members[:1]
		alone, _ := input.Decide([]cluster.Testimony{m.testimony(2)})
		contradicted, _ := input.Decide([]cluster.Testimony{m.testimony(2), m.testimony(1 - i)})
		if alone != AwaitPeers || contradicted != ExecuteEntry {
			t.Errorf("node %d rules %d, and then %d", i, alone, contradicted)
		}
	}
}

// Every condition of the rule is necessary: without it, the model finds a violation with one node or with three.
func TestEachConditionOfRefusalsAgainstModel(t *testing.T) {
	alterInput := func(change func(*Trial)) omission {
		return omission{input: func(t *Trial, heard []cluster.Testimony) []cluster.Testimony {
			change(t)
			return heard
		}}
	}
	alterTestimony := func(change func(*cluster.Testimony)) omission {
		return omission{input: func(_ *Trial, heard []cluster.Testimony) []cluster.Testimony {
			for i := range heard {
				change(&heard[i])
			}
			return heard
		}}
	}
	countNotesTwice := func(_ *Trial, heard []cluster.Testimony) []cluster.Testimony {
		for _, peer := range heard {
			if len(peer.Notes) > 0 {
				heard = append(heard, peer)
			}
		}
		return heard
	}

	for condition, without := range map[string]omission{
		"the entry was not in the log at the start": alterInput(func(t *Trial) { t.WasLogged = false }),
		"the node was a voter at the entry":         alterInput(func(t *Trial) { t.Self.Number = 1 }),
		"a sole voter fails twice":                  alterInput(func(t *Trial) { t.Failures *= 2 }),
		"the node has failed itself":                alterInput(func(t *Trial) { t.Failures = max(t.Failures, 1) }),
		"a majority has failed":                     alterTestimony(func(peer *cluster.Testimony) { peer.Failing = theCommand }),
		"the notes of peers count":                  alterTestimony(func(peer *cluster.Testimony) { peer.Notes = nil }),
		"a nonvoter does not count":                 alterTestimony(func(peer *cluster.Testimony) { peer.IsVoter = true }),
		"only a majority's note is adopted":         {input: countNotesTwice},
		"a note is durable":                         {losesNotes: true},
		"a newcomer shares a majority's refusals":   {promotes: true},
		"a vote ends the record of a failure":       {keepsRecord: true},
		"a hang that ends late gives no vote":       {votesLate: true},
	} {
		_, _, alone := explore(modelState{size: 1}, without)
		if _, _, violation := explore(modelState{size: 3}, without); violation+alone == "" {
			t.Errorf("the model finds no violation without the condition that %s", condition)
		}
	}
}

func TestRulingsOnFailedCommands(t *testing.T) {
	const dead = ^modelNode(0) // a marker for a node that gives no testimony
	for name, test := range map[string]struct {
		nodes []modelNode // the first one decides; 0 is a node that has not reached the entry yet
		want  Ruling
	}{
		"two of three fail":                    {[]modelNode{failedOnce, hasReported, dead}, RefuseCommand},
		"two of five fail":                     {[]modelNode{failedOnce, hasReported, 0, 0, 0}, ExecuteEntry},
		"a bad upgrade":                        {[]modelNode{wasLogged | failedOnce, wasLogged, hasReported}, ExecuteEntry},
		"a transient fault beside a dead node": {[]modelNode{failedOnce, hasApplied, dead}, ExecuteEntry},
		"a repaired node catches up":           {[]modelNode{wasLogged, hasNote, hasNote}, RefuseCommand},
		"one note may be false":                {[]modelNode{0, hasNote, dead}, AwaitPeers},
		"one note is false":                    {[]modelNode{0, hasNote, hasApplied}, ExecuteEntry},
		"its failure completes the majority":   {[]modelNode{failedOnce, hasNote, dead}, RefuseCommand},
		"it may have executed the command":     {[]modelNode{wasLogged, hasNote, dead}, AwaitPeers},
		"a note that never got a majority":     {[]modelNode{wasLogged, hasNote, wasLogged}, ExecuteEntry},
		"a successor between two that differ":  {[]modelNode{isSuccessor | isNonvoter, hasNote, hasApplied}, AwaitPeers},
	} {
		m := modelState{size: len(test.nodes)}
		copy(m.nodes[:], test.nodes)
		var heard []cluster.Testimony
		for i := 1; i < m.size; i++ {
			if m.nodes[i] != dead {
				heard = append(heard, m.testimony(i))
			}
		}

		input := m.input(0)
		if got, _ := input.Decide(heard); got != test.want {
			t.Errorf("%s: ruling %d, not %d", name, got, test.want)
		}
	}

	m := modelState{size: 3, nodes: [5]modelNode{failedOnce, hasReported}}
	// Each of these differs from theCommand, which has failed on the peer, in one field.
	for _, other := range []cluster.Refusal{{Index: 8, Term: 2, Position: 1}, {Index: 7, Term: 3, Position: 1}, {Index: 7, Term: 2}} {
		input := m.input(0)
		input.Entry = other
		if got, _ := input.Decide([]cluster.Testimony{m.testimony(1)}); got != ExecuteEntry {
			t.Errorf("a failure at %+v is taken for the peer's", other)
		}
	}
}
