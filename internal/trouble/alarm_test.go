package trouble

import (
	"slices"
	"testing"
	"time"

	"dems/cluster"
)

func problemsOf(codes ...cluster.ProblemCode) cluster.Problems {
	var all []cluster.Problem
	for _, code := range codes {
		all = append(all, cluster.Problem{Code: code})
	}
	return cluster.NewProblems(all...)
}

var nodesByLetter = map[rune]cluster.NodeView{
	'h': {State: cluster.Healthy, Suffrage: cluster.Voter},
	'?': {State: cluster.Suspected, Suffrage: cluster.Voter},
	'!': {State: cluster.Suspected, Suffrage: cluster.Voter, Problems: problemsOf(cluster.BrokenState, cluster.SnapshotsFailing)},
	'd': {State: cluster.Down, Suffrage: cluster.Voter, Problems: problemsOf(cluster.Unreachable)},
	'c': {State: cluster.Down, Suffrage: cluster.Voter, Problems: problemsOf(cluster.CatchingUp)},
	's': {State: cluster.Down, Suffrage: cluster.Voter, Problems: problemsOf(cluster.Stuck)},
	'l': {State: cluster.Healthy, Suffrage: cluster.Voter, Problems: problemsOf(cluster.LowDisk)},
	'w': {State: cluster.Healthy, Suffrage: cluster.Voter, Problems: problemsOf(cluster.WrongClock)},
	'f': {State: cluster.Healthy, Suffrage: cluster.Voter, Problems: problemsOf(cluster.CannotRestart)},
	'u': {State: cluster.Healthy, Suffrage: cluster.Voter, Problems: problemsOf("from_the_future")},
	'q': {State: cluster.Incorrect, Suffrage: cluster.None},
	'r': {State: cluster.Replacing, Suffrage: cluster.Nonvoter, Problems: problemsOf(cluster.CatchingUp, cluster.NoVote)},
	'x': {State: cluster.Replacing, Suffrage: cluster.None, Problems: problemsOf(cluster.Unreachable)},
	'j': {
		State: cluster.Down, Suffrage: cluster.Nonvoter, Phase: cluster.Joining,
		Problems: problemsOf(cluster.NoProgress, cluster.NoVote),
	},
}

// statusOf takes a letter of nodesByLetter for each node, and a digit for each front end that cannot write.
func statusOf(letters string) (status cluster.Status) {
	for i, letter := range letters {
		node, isNode := nodesByLetter[letter]
		if !isNode {
			status.FrontEnds = append(status.FrontEnds, cluster.FrontEndView{ID: string(letter), Problems: problemsOf(cluster.CannotWrite)})
			continue
		}
		node.ID = cluster.NodeID(rune('a' + i))
		status.Nodes = append(status.Nodes, node)
	}
	return status
}

func TestAlarm(t *testing.T) {
	type phase struct {
		servers string
		seconds int
	}
	type phases = []phase
	for name, test := range map[string]struct {
		phases  phases
		changes []int // the seconds at which the alarm is raised and cleared, in turns
	}{
		"a reboot":                     {phases{{"dhh", 240}, {"chh", 50}, {"hhh", 600}}, nil},
		"one server after the other":   {phases{{"dhh", 290}, {"hdh", 290}, {"hhd", 290}, {"dhh", 290}}, nil},
		"the reboot of a sole node":    {phases{{"d1", 290}, {"h", 10}}, nil},
		"a sole node with a new one":   {phases{{"dj1", 290}, {"hj", 10}}, nil},
		"two short power cuts":         {phases{{"ddd1", 50}, {"hhh", 60}, {"ddh1", 50}}, nil},
		"ten elections":                {slices.Repeat(phases{{"dhh1", 5}, {"hhh", 10}}, 10), nil},
		"two front ends in turn":       {phases{{"hhh1", 50}, {"hhh2", 50}}, nil},
		"a long replacement":           {phases{{"qhh", 5}, {"xhh", 5}, {"rhh", 3600}}, nil},
		"a wrong node that notices it": {phases{{"!hh", 20}, {"qhh", 5}, {"rhh", 60}, {"hhh", 100}}, nil},
		"a wrong node that stays":      {phases{{"!hh", 600}}, []int{300}},
		"a new node":                   {phases{{"hhhj", 3600}}, nil},
		"a strike in an idle cluster":  {phases{{"?hh", 3600}}, nil},
		"a notice":                     {phases{{"whh", 3600}}, nil},
		"a dead server":                {phases{{"hhh", 100}, {"hdh", 600}, {"hhh", 100}}, []int{400, 760}},
		"a dead sole node":             {phases{{"d1", 600}}, []int{300}},
		"a node that never catches up": {phases{{"chh", 600}}, []int{300}},
		"a quarantined node":           {phases{{"qhh", 600}}, []int{300}},
		"a replacement that hangs":     {phases{{"xhh", 600}}, []int{300}},
		"a node that keeps crashing":   {slices.Repeat(phases{{"dhh", 20}, {"chh", 10}, {"hhh", 30}}, 20), []int{570}},
		"no majority":                  {phases{{"ddh1", 100}, {"hhh", 100}}, []int{60, 160}},
		"healthy nodes, but no writes": {phases{{"hhh1", 100}}, []int{60}},
		"writes that work now and then": {
			slices.Repeat(phases{{"hhh1", 25}, {"hhh", 55}}, 5), []int{170},
		},
		"a sole node that is down most of the time": {
			append(slices.Repeat(phases{{"d1", 280}, {"h", 65}}, 3), phase{"h", 900}), []int{705, 1570},
		},
		"three short outages":                       {slices.Repeat(phases{{"dhh", 115}, {"hhh", 600}}, 3), nil},
		"three longer outages":                      {slices.Repeat(phases{{"dhh", 130}, {"hhh", 900}}, 3), []int{2165, 2790}},
		"two reboots and an election":               {append(slices.Repeat(phases{{"dhh", 290}, {"hhh", 600}}, 2), phase{"dhh", 5}, phase{"hhh", 60}), nil},
		"two reboots":                               {slices.Repeat(phases{{"dhh", 290}, {"hhh", 600}}, 2), nil},
		"outages over two hours":                    {slices.Repeat(phases{{"dhh", 200}, {"hhh", 2400}}, 4), nil},
		"a certificate that is copied now and then": {slices.Repeat(phases{{"fhh", 200}, {"hhh", 100}}, 4), nil},
		"a certificate without its key":             {phases{{"fhh", 600}}, []int{300}},
		"a stuck node":                              {phases{{"shh", 10}, {"hhh", 100}}, []int{0, 70}},
		"a full disk beside a reboot":               {phases{{"dhh", 20}, {"dhl", 10}}, []int{20}},
		"a code of a newer server":                  {phases{{"uhh", 10}}, []int{0}},
	} {
		var alarm Alarm
		var changes []int
		began, second := time.Now(), 0
		for _, p := range test.phases {
			for end := second + p.seconds; second < end; second += int(NoteInterval / time.Second) {
				wasRaised := len(changes)%2 == 1
				if alarm.Note(statusOf(p.servers), began.Add(time.Duration(second)*time.Second)) != wasRaised {
					changes = append(changes, second)
				}
			}
		}
		if !slices.Equal(changes, test.changes) {
			t.Errorf("%s: the alarm changes at %v s, want %v", name, changes, test.changes)
		}
	}
}

func TestSuspensionIsNoFailure(t *testing.T) {
	var alarm Alarm
	began := time.Now()
	if alarm.Note(statusOf("dhh1"), began) || alarm.Note(statusOf("hhh"), began.Add(time.Hour)) {
		t.Error("an hour in which nobody looked has raised the alarm")
	}
}

// The sentence and the alarm differ only in that the alarm waits.
func TestSentenceAgreesWithAlarm(t *testing.T) {
	var all []cluster.Status
	for letter := range nodesByLetter {
		all = append(all, statusOf("hhh"+string(letter)))
	}
	for _, code := range append(Codes(), "from_the_future") {
		all = append(all, cluster.Status{Problems: problemsOf(code)},
			cluster.Status{FrontEnds: []cluster.FrontEndView{{Problems: problemsOf(code)}}})
	}

	for _, status := range all {
		var alarm Alarm
		began := time.Now()
		alarm.Note(status, began)
		if isRaised, sentence := alarm.Note(status, began.Add(rebootTime)), Sentence(status); isRaised != (sentence != "") {
			t.Errorf("%+v: raised is %t, but the sentence is %q", status, isRaised, sentence)
		}
	}
}
