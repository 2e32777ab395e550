package quorum

import (
	"testing"
	"time"

	"dems/cluster"
)

// n1 checks n3. Its own result is "a", at index 7.
func TestCheckOfARead(t *testing.T) {
	voters := Voters{{Node: "n1", Number: 1}, {Node: "n2", Number: 1}, {Node: "n3", Number: 1}}
	sample := func(node cluster.NodeID, index uint64, result string) cluster.Sample {
		voter := cluster.Incarnation{Node: node, Number: 1}
		return cluster.Sample{Voter: voter, Program: cluster.Program{Go: "go1.26"}, Index: index, Digest: cluster.DigestOf([]byte(result))}
	}
	own := sample("n1", 7, "a")
	withNewerGo := sample("n3", 7, "b")
	withNewerGo.Program.Go = "go1.27" // another build may rightly return other results

	for name, test := range map[string]struct {
		suspect, third cluster.Sample
		want           CheckOutcome
	}{
		"the suspect differs":         {sample("n3", 7, "b"), sample("n2", 7, "a"), CheckReproduced},
		"all agree":                   {sample("n3", 7, "a"), sample("n2", 7, "a"), CheckCleared},
		"the third node lies":         {sample("n3", 7, "a"), sample("n2", 7, "b"), CheckCleared},
		"the suspect has another Go":  {withNewerGo, sample("n2", 7, "a"), CheckCleared},
		"the checker is wrong itself": {sample("n3", 7, "b"), sample("n2", 7, "b"), CheckInconclusive},
		"the suspect lags":            {sample("n3", 6, "b"), sample("n2", 7, "a"), CheckInconclusive},
		"the third node lags":         {sample("n3", 7, "b"), sample("n2", 6, "a"), CheckInconclusive},
		"the third node is no voter":  {sample("n3", 7, "b"), sample("n4", 7, "a"), CheckInconclusive},
	} {
		if got := CheckRead(voters, own, test.suspect, []cluster.Sample{own, test.suspect, test.third}); got != test.want {
			t.Errorf("%s: got the outcome %d, want %d", name, got, test.want)
		}
	}
}

func TestRightVotesDoNotRefuteAWrongRead(t *testing.T) {
	suspects := NewSuspects()
	var members []cluster.Member
	for _, id := range []cluster.NodeID{"n1", "n2", "n3"} {
		members = append(members, cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Voter})
	}
	suspects.SetVoters(members)
	const lastIndex = 9 // all nodes vote alike there, after the wrong read
	for _, member := range members {
		suspects.Add(member.ID, []cluster.Vote{{Node: member.ID, Incarnation: 1, Index: lastIndex, State: cluster.Digest{1}}}, lastIndex)
	}
	now := start
	// dueWhile returns the verdicts that n1 would give a minute later, if n3 is in condition.
	dueWhile := func(condition cluster.Condition) []Finding {
		now = now.Add(time.Minute)
		return suspects.Due(now, []cluster.MemberStatus{{Node: "n3", Incarnation: 1, Condition: condition}}, "n1")
	}

	finding := Finding{Node: "n3", Incarnation: 1, Index: 7, WrongRead: true}
	suspects.AddWrongRead(finding)
	equal(t, []Finding{finding}, dueWhile(cluster.Correct))
	for range 2 { // the first call starts lapseTimeout, after which right votes would normally lift the conviction
		equal(t, 0, len(dueWhile(cluster.Convicted)))
	}

	suspects.ClearWrongRead(finding.Who())
	if due := dueWhile(cluster.Convicted); len(due) != 1 || !due[0].Right {
		t.Errorf("after a passed check: got %+v, want a verdict in favour of n3", due)
	}
	equal(t, 0, len(dueWhile(cluster.Correct)))
}

// The majority has returned "a" for version 5, at index 8: the data last changed at log index 5, and was still the same
// at 8. A BrowseQuery is answered from a picture, a copy of the state whose age can differ between correct nodes.
func TestWhichAnswersContradictTheMajority(t *testing.T) {
	right := cluster.Answer{Version: 5, Result: []byte("a")}
	for name, test := range map[string]struct {
		kind             cluster.QueryKind
		applied, version uint64
		result           string
		want             bool
	}{
		"the same":                     {applied: 9, version: 5, result: "a"},
		"older data of a lagging node": {applied: 4, version: 3, result: "b"},
		"newer data":                   {applied: 9, version: 9, result: "b"},
		"another picture":              {kind: cluster.BrowseQuery, applied: 8, version: 8, result: "b"},
		"another result":               {applied: 9, version: 5, result: "b", want: true},
		// At index 6, it should have the change of index 5.
		"a missed change": {applied: 6, version: 3, result: "b", want: true},
		// The majority has seen no change between the indexes 5 and 8.
		"an invented change":        {applied: 9, version: 7, result: "a", want: true},
		"a version from the future": {applied: 9, version: 99, result: "a", want: true},
		// An empty answer means that the read has triggered a bug.
		"a panic": {applied: 8, want: true},
		// A result of browsing contains its version, so equal results cannot have different versions.
		"a picture with a wrong version": {kind: cluster.BrowseQuery, applied: 8, version: 8, result: "a", want: true},
	} {
		answer := ReadAnswer{Answer: cluster.Answer{Version: test.version, Result: []byte(test.result)}, Applied: test.applied}
		if got := answer.Contradicts(test.kind, &right, 8); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

// The majority has the history "abc" at index 8.
func TestWhichHistoriesContradictTheMajority(t *testing.T) {
	history := func(applied uint64, tail string) *cluster.HistoryReply {
		end := cluster.HistoryMark{Segment: 1, Offset: uint64(len(tail))}
		return &cluster.HistoryReply{HistoryNews: cluster.HistoryNews{Tail: []byte(tail)}, Applied: applied, End: end}
	}
	trimmed := &cluster.HistoryReply{Applied: 9, End: cluster.HistoryMark{Segment: 2}}
	trimmed.Origin.Segment = 2

	for name, test := range map[string]struct {
		reply *cluster.HistoryReply
		want  bool
	}{
		"the same":                  {history(8, "abc"), false},
		"lagging":                   {history(7, "ab"), false},
		"ahead":                     {history(9, "abcd"), false},
		"trimmed since":             {trimmed, false},
		"another fact":              {history(8, "aXc"), true},
		"lagging with another fact": {history(7, "aX"), true},
		"a fact is missing":         {history(8, "ab"), true},
	} {
		replies := HistoryReplies{history(8, "abc"), history(8, "abc"), test.reply}
		if got := replies.Contradict(test.reply, Majority(3)); got != test.want || replies.Contradict(replies[0], Majority(3)) {
			t.Errorf("%s: got %t, want %t, and the majority to be right", name, got, test.want)
		}
	}
}

func TestThreeDifferentHistoriesBlameNobody(t *testing.T) {
	var replies HistoryReplies
	for _, tail := range []string{"abc", "aXc", "aYc"} {
		replies = append(replies, &cluster.HistoryReply{HistoryNews: cluster.HistoryNews{Tail: []byte(tail)}})
	}
	for _, reply := range replies {
		if replies.Contradict(reply, Majority(3)) {
			t.Errorf("%s counts as wrong, although it may be the only correct history", reply.Tail)
		}
	}
}
