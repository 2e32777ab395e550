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
// programs that an upgrade repairs or breaks.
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
)

func (j juror) is(bits juror) bool { return j&bits != 0 }

// jury is a state of the model.
type jury struct {
	size              int
	nodes             [5]juror
	failures          int  // of different voters, or of a sole one
	executed, refused bool // what a client may have been told
}

// omission leaves a condition out of the rule, by falsifying what the rule is told.
type omission struct {
	trial      func(*Trial, []cluster.Testimony) []cluster.Testimony
	losesNotes bool
	promotes   bool // without SharesRefusals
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
	restarted := n&^(failedOnce|failedTwice|hasApplied) | wasLogged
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

	for reached := range 1 << j.size {
		var heard []cluster.Testimony
		for k := range j.size {
			if reached>>k&1 == 1 {
				heard = append(heard, j.testimony(k))
			}
		}

		switch {
		case reached>>i&1 == 1:
		case n.is(hasApplied):
			if without.promotes || SharesRefusals(new(j.testimony(i)), refusedX.Index, j.voters(0), heard) {
				next = append(next, j.with(i, n&^isNonvoter))
			}
		case n.is(hasNote):
			next = append(next, j.with(i, n|hasApplied|votedRefused))
		default:
			more, found := j.rule(i, heard, without)
			next, fault = append(next, more...), cmp.Or(fault, found)
		}
	}
	return next, fault
}

// rule is steps for a node that is at the entry, and has no note.
func (j jury) rule(i int, heard []cluster.Testimony, without omission) (next []jury, fault string) {
	n, trial, hearsAll := j.nodes[i], j.trial(i), len(heard) == j.size-1
	if without.trial != nil {
		heard = without.trial(&trial, heard)
	}

	switch ruling, _ := trial.Decide(heard); {
	case ruling == AwaitPeers && hearsAll && len(j.voters(isSuccessor)) == 0 && len(j.voters(0)) == j.size:
		return nil, "a node waits although all voters answer"
	case ruling == AwaitPeers:
		return nil, ""
	case ruling == RefuseCommand && j.failures < max(2, Majority(j.size)):
		return nil, "a passing fault is made permanent"
	case ruling == RefuseCommand:
		return []jury{j.with(i, n&^(failedOnce|failedTwice)|hasNote)}, ""
	case j.refused && hearsAll:
		return nil, "a refused command returns on a node"
	}

	next = append(next, j.with(i, n&^(failedOnce|failedTwice)|hasApplied|votedExecuted))
	if j.size == 1 || trial.MayDecide() && !n.is(hasReported) {
		j.failures = min(j.failures+1, max(2, Majority(j.size)))
	}
	if trial.MayDecide() {
		n |= hasReported
	}
	if n.is(failedOnce) {
		n |= failedTwice
	}
	return append(next, j.with(i, n|failedOnce)), ""
}

// explore visits every state of the model, up to the first fault.
func explore(size int, without omission) (states, refusals int, fault string) {
	queue := []jury{{size: size}}
	seen := map[jury]jury{queue[0]: {}} // with the state before
	history := func(j jury) (steps string) {
		for ; j.size > 0; j = seen[j] {
			steps = fmt.Sprintf("\n%010b", j.nodes[:size]) + steps
		}
		return steps
	}

	for ; len(queue) > 0; queue = queue[1:] {
		j := queue[0]
		if j.executed && j.refused {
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
		states, refusals, fault := explore(size, omission{})
		t.Logf("%d nodes: %d states, %d with a refusal", size, states, refusals)
		if fault != "" || refusals == 0 {
			t.Errorf("%d nodes: %s", size, fault)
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
	} {
		_, _, alone := explore(1, without)
		if _, _, fault := explore(3, without); fault+alone == "" {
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
		"it completes the majority":           {[]juror{0, hasNote, dead}, RefuseCommand},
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
