package quorum

import (
	"fmt"
	"strings"
	"testing"

	"dems/cluster"

	"pgregory.net/rapid"
)

// These name the incarnation among other numbers in a call.
const firstIncarnation, secondIncarnation = 1, 2

// voters returns voters n1, n2 and so on, each in its first incarnation.
func voters(count int) []cluster.Member {
	members := make([]cluster.Member, count)
	for i := range members {
		members[i] = cluster.Member{ID: cluster.NodeID(fmt.Sprintf("n%d", i+1)), Incarnation: 1, Suffrage: cluster.Voter}
	}
	return members
}

func digest(letter byte) cluster.Digest { return cluster.Digest{letter} }

// vote parses a text such as "n2 1 a X": the vote of n2 at index 1, for the results a and the state X. The results "-"
// stand for an entry that is not a batch.
func vote(text string) *cluster.Vote {
	var v cluster.Vote
	var node, results, state string
	if _, err := fmt.Sscan(text, &node, &v.Index, &results, &state); err != nil {
		panic(err)
	}
	v.Node = cluster.NodeID(node)
	v.Incarnation = 1
	v.State = digest(state[0])
	if results != "-" {
		// any session but 0 marks a batch
		v.Session = 7
		v.Batch = v.Index
		v.Results = digest(results[0])
	}
	return &v
}

// describeFindings lists findings as text. A finding says that a node's vote differs from the majority's.
func describeFindings(findings []Finding) string {
	var all []string
	for _, f := range findings {
		what := fmt.Sprintf("results %c not %c, %d in a row", f.Answered[0], f.Expected[0], f.Run)
		if f.WrongState {
			what = fmt.Sprintf("state %c not %c", f.Answered[0], f.Expected[0])
		}
		all = append(all, fmt.Sprintf("%s at %d: %s", f.Node, f.Index, what))
	}
	return strings.Join(all, "; ")
}

func TestRecords(t *testing.T) {
	for name, test := range map[string]struct {
		nodes int
		votes []string // each is a vote, followed by " => " and the findings that it causes, if there are any
	}{
		"all agree": {3, []string{"n1 1 a A", "n2 1 a A", "n3 1 a A"}},
		"one is wrong about the state, first": {3, []string{
			"n1 1 a X", "n2 1 a A", "n3 1 a A => n1 at 1: state X not A"}},
		"one is wrong about the state, last": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 a X => n3 at 1: state X not A"}},
		"the same is found once": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 a X => n3 at 1: state X not A", "n3 1 a X", "n1 1 a A"}},
		"a repeated vote counts once": {3, []string{
			"n1 1 a X", "n1 1 a X", "n2 1 a A", "n3 1 a A => n1 at 1: state X not A"}},
		"a late one is no wrong one": {3, []string{"n1 1 a A", "n2 1 a A", "n1 2 b B", "n2 2 b B", "n3 1 a A", "n3 2 b B"}},
		"results, three in a row": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 x A => n3 at 1: results x not a, 1 in a row",
			"n3 2 x B", "n2 2 b B", "n1 2 b B => n3 at 2: results x not b, 2 in a row",
			"n1 3 c C", "n3 3 x C", "n2 3 c C => n3 at 3: results x not c, 3 in a row"}},
		"a right one in between": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 x A => n3 at 1: results x not a, 1 in a row",
			"n1 2 b B", "n2 2 b B", "n3 2 b B",
			"n1 3 c C", "n2 3 c C", "n3 3 x C => n3 at 3: results x not c, 1 in a row"}},
		"two are wrong in different ways": {3, []string{"n1 1 a A", "n2 1 x A", "n3 1 a X => n2 at 1: results x not a, 1 in a row; n3 at 1: state X not A"}},
		"three different states":          {3, []string{"n1 1 a A", "n2 1 a X", "n3 1 a Y"}},
		"a state alone":                   {3, []string{"n1 1 - A", "n2 1 - A", "n3 1 - X => n3 at 1: state X not A"}},
		// A node can vote again at the same index with its state alone, which replaces the state of its first vote.
		"a state seen again, after a batch": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 a A", "n3 1 - X => n3 at 1: state X not A"}},
		"a state that was wrong and is right": {3, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 a X => n3 at 1: state X not A", "n3 1 a A", "n3 1 - X => n3 at 1: state X not A"}},
		"a state alone does not count as results": {3, []string{"n1 1 - A", "n2 1 a A", "n3 1 x A"}},
		"two of five are no majority":             {5, []string{"n1 1 a A", "n2 1 a A", "n3 1 a X"}},
		"three of five are": {5, []string{
			"n1 1 a A", "n2 1 a A", "n3 1 a X", "n4 1 y Y => n4 at 1: results y not a, 1 in a row",
			"n5 1 a A => n3 at 1: state X not A; n4 at 1: state Y not A"}},
		"a stranger":                    {3, []string{"n1 1 a A", "n2 1 a A", "n9 1 a X"}},
		"an index that left the window": {3, []string{"n1 5000 a A", "n2 5000 a A", "n3 904 a X", "n3 5000 a A"}}, // 904 is 5000 - Window
		"a run whose majority comes after a right vote": {3, []string{
			// The right vote at index 4 has its majority first, but does not interrupt the run before it.
			"n1 1 a A", "n1 2 b B", "n1 3 c C", "n1 4 d D", "n3 1 x A", "n3 2 x B", "n3 3 x C", "n3 4 d D",
			"n2 1 a A => n3 at 1: results x not a, 1 in a row", "n2 2 b B => n3 at 2: results x not b, 2 in a row",
			"n2 3 c C => n3 at 3: results x not c, 3 in a row"}},
		// A run is counted backwards, over the votes that have been judged so far.
		"a run judged in the wrong order": {3, []string{
			"n3 1 x A", "n3 2 x B", "n1 2 b B", "n2 2 b B => n3 at 2: results x not b, 1 in a row",
			"n1 1 a A", "n2 1 a A => n3 at 1: results x not a, 1 in a row"}},
	} {
		t.Run(name, func(t *testing.T) {
			records := newRecords()
			records.SetVoters(voters(test.nodes))
			for _, line := range test.votes {
				text, want, _ := strings.Cut(line, " => ")
				var got []string
				for part := range strings.SplitSeq(describeFindings(records.Add(vote(text))), "; ") {
					got = append(got, part)
				}
				if !sameSet(got, strings.Split(want, "; ")) {
					t.Errorf("%s shows %q, want %q", text, got, want)
				}
			}
		})
	}
}

func sameSet(a, b []string) bool {
	counts := map[string]int{}
	for _, text := range a {
		counts[text]++
	}
	for _, text := range b {
		counts[text]--
	}
	for _, count := range counts {
		if count != 0 {
			return false
		}
	}
	return true
}

// TestRecordsForgetOldIncarnation replaces a node. The votes of the old incarnation do not count
// for the new one, and later votes of the old one are ignored.
func TestRecordsForgetOldIncarnation(t *testing.T) {
	records := newRecords()
	members := voters(3)
	records.SetVoters(members)
	for _, text := range []string{"n1 1 a A", "n2 1 a A", "n3 1 x A", "n1 2 a B", "n2 2 a B", "n3 2 x B"} {
		records.Add(vote(text))
	}
	if _, wrong := records.wrongAt("n3", firstIncarnation, 2); !wrong {
		t.Error("n3 was wrong at 2")
	}
	members[2].Incarnation = 2
	records.SetVoters(members)
	if _, wrong := records.wrongAt("n3", secondIncarnation, 2); wrong {
		t.Error("the new incarnation is blamed for the old one")
	}
	old, replaced := vote("n3 3 x C"), vote("n3 3 x C")
	replaced.Incarnation = 2
	records.Add(vote("n1 3 c C"))
	records.Add(vote("n2 3 c C"))
	if findings := records.Add(old); len(findings) != 0 {
		t.Errorf("a vote of the old incarnation: got %s, want no findings", describeFindings(findings))
	}
	if findings := records.Add(replaced); len(findings) != 1 || findings[0].Run != 1 || findings[0].Incarnation != 2 {
		t.Errorf("a vote of the new incarnation: got %+v, want one finding with Run 1 and Incarnation 2", findings)
	}
}

// TestVotesBeforeVoters adds votes before the voters are known.
func TestVotesBeforeVoters(t *testing.T) {
	records := newRecords()
	for _, text := range []string{
		"n3 2 x B", "n1 1 a A", "n2 1 a A", "n3 1 x A", "n1 2 b B", "n2 2 b B", "n1 3 c C", "n2 3 c C", "n3 3 x C", "n9 3 y Y",
	} {
		if findings := records.Add(vote(text)); len(findings) > 0 {
			t.Errorf("vote %s: got %s, want no findings", text, describeFindings(findings))
		}
	}
	want := "n3 at 1: results x not a, 1 in a row; n3 at 2: results x not b, 2 in a row; n3 at 3: results x not c, 3 in a row"
	if got := describeFindings(records.SetVoters(voters(3))); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := describeFindings(records.SetVoters(voters(3))); got != "" {
		t.Errorf("setting the voters again: got %s, want no findings", got)
	}
}

func TestWrongAt(t *testing.T) {
	records := newRecords()
	records.SetVoters(voters(3))
	for _, text := range []string{"n1 1 a A", "n2 1 a A", "n3 1 x A", "n1 2 a B", "n2 2 a X", "n3 2 a B", "n1 3 c C", "n3 3 x C"} {
		records.Add(vote(text))
	}
	for _, test := range []struct {
		node  cluster.NodeID
		index uint64
		want  string
	}{
		{"n3", 1, "n3 at 1: results x not a, 0 in a row"}, // wrongAt does not count runs
		{"n2", 2, "n2 at 2: state X not B"},
		{"n1", 1, ""}, {"n3", 2, ""}, // right
		{"n3", 3, ""},                               // no majority
		{"n2", 3, ""}, {"n3", 4, ""}, {"n9", 1, ""}, // no vote
		{"n3", 1 + Window, ""}, // shares its slot with index 1
	} {
		finding, wrong := records.wrongAt(test.node, firstIncarnation, test.index)
		got := ""
		if wrong {
			got = describeFindings([]Finding{finding})
		}
		if got != test.want {
			t.Errorf("%s at %d: %q, want %q", test.node, test.index, got, test.want)
		}
	}
	if _, wrong := records.wrongAt("n3", secondIncarnation, 1); wrong {
		t.Error("another incarnation is blamed")
	}
}

// TestRecordsBlameOnlyWrongNodes has a minority of the nodes vote wrongly, in random order. Every
// wrong vote is found, and no other node is blamed.
func TestRecordsBlameOnlyWrongNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := rapid.SampledFrom([]int{3, 5, 7}).Draw(t, "nodes")
		wrong := rapid.IntRange(0, (nodes-1)/2).Draw(t, "wrong")
		records := newRecords()
		records.SetVoters(voters(nodes))
		const entries = 4
		var votes []*cluster.Vote
		for index := range uint64(entries) {
			for node := range nodes {
				v := vote(fmt.Sprintf("n%d %d a A", node+1, index+1))
				if node < wrong {
					v.State = digest('X' + byte(rapid.IntRange(0, 1).Draw(t, "how"))) // X or Y
				}
				votes = append(votes, v)
			}
		}
		blamed := map[string]bool{}
		for _, v := range rapid.Permutation(votes).Draw(t, "order") {
			for _, finding := range records.Add(v) {
				blamed[fmt.Sprint(finding.Node, finding.Index)] = true
				if finding.Node > cluster.NodeID(fmt.Sprintf("n%d", wrong)) { // the wrong nodes have the lowest IDs
					t.Fatalf("%s is blamed, and %d are wrong", finding.Node, wrong)
				}
			}
		}
		if len(blamed) != wrong*entries {
			t.Fatalf("blamed %v, and %d are wrong", blamed, wrong)
		}
	})
}
