package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// suspects is a Suspects that takes votes as text.
type suspects struct {
	*Suspects
	statuses []cluster.MemberStatus
	now      time.Time
}

func newSuspects(nodes int) *suspects {
	s := &suspects{Suspects: NewSuspects(), now: time.Unix(1000, 0)}
	for _, member := range voters(nodes) {
		s.statuses = append(s.statuses, cluster.MemberStatus{Node: member.ID, Incarnation: 1})
	}
	s.SetVoters(voters(nodes))
	return s
}

// votes adds votes as vote parses them, each from the node that it names. For example, "n2 1 a X" is the vote of n2 at
// index 1 for the results a and the state X. x, X and Y are wrong, and "-" is an entry without results.
func (s *suspects) votes(texts ...string) {
	for _, text := range texts {
		v := vote(text)
		s.Add(v.Node, []cluster.Vote{*v}, Window) // the log's last index; any beyond the votes will do
	}
}

// convictAt marks a node as convicted by the entry at index.
func (s *suspects) convictAt(node cluster.NodeID, index uint64) {
	at := slices.IndexFunc(s.statuses, func(status cluster.MemberStatus) bool { return status.Node == node })
	s.statuses[at].Condition, s.statuses[at].Since = cluster.Convicted, index
}

// due returns the verdicts that n1 gives now, and notes that they are given.
func (s *suspects) due() string {
	var verdicts []string
	for _, finding := range s.Due(s.now, s.statuses, "n1") {
		what := "wrong"
		if finding.Right {
			what = "right"
		}
		verdicts = append(verdicts, fmt.Sprintf("%s %s at %d", finding.Node, what, finding.Index))
		s.Given(&finding, s.now)
	}
	return strings.Join(verdicts, ", ")
}

// want checks the verdicts that are due. what describes the step, for the failure message.
func (s *suspects) want(t *testing.T, what, want string) {
	t.Helper()
	if got := s.due(); got != want {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// TestVotesForAnotherNodeAreIgnored shows that a node cannot make another one look wrong by voting
// in its name.
func TestVotesForAnotherNodeAreIgnored(t *testing.T) {
	s := newSuspects(3)
	s.votes("n1 1 a A", "n3 1 a A")
	s.Add("n3", []cluster.Vote{*vote("n2 1 a X")}, Window)
	s.want(t, "a vote of n2 that n3 sends", "")
	s.Add("n2", []cluster.Vote{*vote("n2 1 a X")}, 0) // the log is still empty
	s.want(t, "a vote far ahead of the log", "")
	s.votes("n2 1 a X")
	s.want(t, "a vote that n2 sends", "n2 wrong at 1")
	s.want(t, "the same again", "")
	s.now = s.now.Add(5 * time.Second) // verdictPause
	s.want(t, "the verdict has changed nothing", "n2 wrong at 1")
	s.votes("n2 1 a A")
	s.now = s.now.Add(time.Minute)
	s.want(t, "n2 has corrected its vote", "")
}

// TestAccusations shows that a front end's accusation counts only if the votes prove it.
func TestAccusations(t *testing.T) {
	s := newSuspects(3)
	accuse := func(node cluster.NodeID, indexes ...uint64) {
		s.Accuse(&cluster.Report{Kind: cluster.AccusationReport, Node: node, Incarnation: 1, Indexes: indexes}, s.now)
	}
	accuse("n2", 1)
	accuse("n3", 1)
	accuse("n3") // without an index, it can never be proven
	s.want(t, "nothing is known yet", "")
	s.votes("n1 1 a A", "n3 1 a A", "n2 1 x A")
	s.want(t, "one of them was wrong", "n2 wrong at 1")
	accuse("n3", 2)
	s.now = s.now.Add(10 * time.Second)           // accusationTimeout
	s.want(t, "too late for n3", "n2 wrong at 1") // the verdict on n2 is repeated after its pause
	s.votes("n1 2 b B", "n2 2 b B", "n3 2 x B")
	s.want(t, "the accusation is forgotten", "")
}

// Two of three nodes are convicted together, so that neither can be replaced. A conviction is lifted by verdicts that
// the node is right: it has the majority's state, and none of its last three results is wrong. A node can correct a
// vote by voting again at the same index.
func TestConvictionLapses(t *testing.T) {
	s := newSuspects(3)
	s.votes("n1 1 a A", "n2 1 x A", "n3 1 a A", "n1 2 a B", "n2 2 x B", "n3 2 a B", "n1 3 c C", "n2 3 x C", "n3 3 c X")
	s.want(t, "both are wrong", "n2 wrong at 3, n3 wrong at 3")
	s.convictAt("n2", 4)
	s.convictAt("n3", 5)
	s.votes("n1 5 - E", "n2 5 - E", "n3 5 - X")
	s.want(t, "just convicted", "")
	s.now = s.now.Add(2 * time.Second) // lapseTimeout
	s.want(t, "n2 still has wrong results, and n3 a wrong state", "")
	s.votes("n2 3 c C", "n2 2 a B")
	s.want(t, "one answer of n2 is still wrong", "")
	s.votes("n2 1 a A")
	s.want(t, "n2 has corrected all its votes", "n2 right at 5")
	s.want(t, "the same again", "")
	s.statuses[1].Condition, s.statuses[1].Since = cluster.Correct, 5
	s.want(t, "the conviction has lapsed", "")
	s.votes("n2 3 x C")
	s.want(t, "a wrong vote from before the conviction", "")
	s.votes("n1 6 f F", "n2 6 f X", "n3 6 f Y")
	s.want(t, "no majority for any state", "")
	s.votes("n3 6 f F")
	s.want(t, "n2 is wrong once more, within the pause; n3 is right by now", "n2 wrong at 6, n3 right at 6")
}

// TestConvictionByHandStays shows that a conviction does not lapse if an operator has asked for the
// replacement.
func TestConvictionByHandStays(t *testing.T) {
	s := newSuspects(3)
	s.votes("n1 1 a A", "n2 1 a A", "n3 1 a A")
	s.convictAt("n2", 1)
	s.statuses[1].ByHand = true
	s.want(t, "at once", "")
	s.now = s.now.Add(time.Minute)
	s.want(t, "much later", "")
}

// A node is contradicted if its state is wrong at the newest index at which a state has a majority.
func TestContradicted(t *testing.T) {
	s := newSuspects(3)
	s.votes("n1 1 a A", "n2 1 a A", "n3 1 a X")
	if got := fmt.Sprint(s.Contradicted()); got != "map[n3:true]" {
		t.Errorf("by the state of a majority %s", got)
	}
	s.votes("n1 2 b B", "n2 2 b X", "n3 2 b Y")
	if got := fmt.Sprint(s.Contradicted()); got != "map[n3:true]" {
		t.Errorf("where nobody has a majority %s", got)
	}
	s.votes("n1 3 c C", "n2 3 c C", "n3 3 c C")
	if got := fmt.Sprint(s.Contradicted()); got != "map[]" {
		t.Errorf("when all are right again %s", got)
	}
}
