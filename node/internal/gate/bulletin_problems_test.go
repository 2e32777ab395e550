package gate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// Running front ends regularly post a bulletin on each node's board. Two processes share an ID if their bulletins
// alternate. That is a problem only if one is permanent, which means that its absence would be reported.
func TestDuplicateFrontEndID(t *testing.T) {
	for name, test := range map[string]struct {
		senders   string // the process that posts in each second, as a letter
		permanent string // the processes that are permanent
		want      bool
	}{
		"one process":           {senders: "aaaa", permanent: "a", want: false},
		"restarts":              {senders: "aabbcd", permanent: "abcd", want: false},
		"two":                   {senders: "abab", permanent: "ab", want: true},
		"three":                 {senders: "abcabc", permanent: "abc", want: true},
		"only one is permanent": {senders: "abab", permanent: "a", want: true},
		"replicas of a pod":     {senders: "abab", permanent: "", want: false},
		// The problem clears after silenceThreshold, which is 15 s.
		"the second has stopped": {senders: "ababaaaaaaaaaaaaaaaaaaaa", permanent: "ab", want: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b board
			for _, process := range test.senders {
				time.Sleep(time.Second)
				b.post(cluster.Bulletin{FrontEnd: "fe1", IsPermanent: strings.ContainsRune(test.permanent, process)}, string(process))
			}
			if got := cluster.NewProblems(b.problems("")...); got.Has(cluster.DuplicateID) != test.want {
				t.Errorf("%s: got %q; duplicate_id is wanted: %t", name, got, test.want)
			}
		})
	}
}

func TestNodeComparesItsTokenKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b board
		want := func(ownKeys string, differs bool) {
			t.Helper()
			if got := cluster.NewProblems(b.problems(ownKeys)...); got.Has(cluster.KeysDiffer) != differs {
				t.Errorf("with the keys %q: got %q; keys_differ is wanted: %t", ownKeys, got, differs)
			}
		}

		b.post(cluster.Bulletin{FrontEnd: "open"}, "") // it has no keys to compare
		want("old", false)
		b.post(cluster.Bulletin{FrontEnd: "fe1", TokenKeys: "new"}, "")
		want("old", true)
		want("new", false)
		want("", false) // the node has none

		time.Sleep(2 * silenceThreshold) // a front end that has stopped does not count
		want("old", false)
	})
}
