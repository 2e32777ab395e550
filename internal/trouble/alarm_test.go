package trouble

import (
	"testing"
	"time"

	"dems/cluster"
)

// statusOf has a letter for each node: healthy, down, catching up, stuck, or low on disk.
func statusOf(letters string) (status cluster.Status) {
	codes := map[rune]cluster.ProblemCode{'d': cluster.Unreachable, 'c': cluster.CatchingUp, 's': cluster.Stuck, 'l': cluster.LowDisk}
	for i, letter := range letters {
		node := cluster.NodeView{ID: cluster.NodeID(rune('a' + i)), State: cluster.Healthy}
		if letter != 'h' {
			node.State, node.Problems = cluster.Down, cluster.NewProblems(cluster.Problem{Code: codes[letter]})
		}
		status.Nodes = append(status.Nodes, node)
	}
	return status
}

func TestAlarm(t *testing.T) {
	type phase struct {
		nodes   string
		seconds int
	}
	const never = -1
	for name, test := range map[string]struct {
		phases   []phase
		raisedAt int // in seconds
	}{
		"a restart of five minutes":   {[]phase{{"dhh", 300}, {"chh", 100}, {"hhh", 600}}, never},
		"one server after the other":  {[]phase{{"dhh", 290}, {"hdh", 290}, {"hhd", 290}, {"dhh", 290}}, never},
		"the restart of a sole node":  {[]phase{{"d", 290}, {"h", 10}}, never},
		"a short power cut":           {[]phase{{"ddd", 50}, {"hhh", 10}, {"ddh", 50}}, never},
		"a dead server":               {[]phase{{"hhh", 100}, {"hdh", 600}}, 410},
		"a node that keeps crashing":  {[]phase{{"dhh", 200}, {"chh", 10}, {"dhh", 200}}, 310},
		"no majority":                 {[]phase{{"ddh", 600}}, 70},
		"a stuck node":                {[]phase{{"shh", 10}}, 0},
		"a full disk beside a reboot": {[]phase{{"dhh", 20}, {"dhl", 10}}, 20},
	} {
		var alarm Alarm
		began, second, raisedAt := time.Now(), 0, never
		for _, p := range test.phases {
			for end := second + p.seconds; second < end; second += 10 {
				if alarm.Note(statusOf(p.nodes), began.Add(time.Duration(second)*time.Second)) && raisedAt == never {
					raisedAt = second
				}
			}
		}
		if raisedAt != test.raisedAt {
			t.Errorf("%s: raised at %d s, want %d", name, raisedAt, test.raisedAt)
		}
		if alarm.Note(statusOf("hhh"), began.Add(time.Hour)) {
			t.Errorf("%s: it outlasts the trouble", name)
		}
	}
}
