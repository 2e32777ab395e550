package gate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

func TestDuplicateFrontEndID(t *testing.T) {
	for name, test := range map[string]struct {
		senders, permanent string // one letter for each process
		want               bool
	}{
		"one process":            {"aaaa", "a", false},
		"restarts":               {"aabbcd", "abcd", false},
		"two":                    {"abab", "ab", true},
		"three":                  {"abcabc", "abc", true},
		"only one is permanent":  {"abab", "a", true},
		"replicas of a pod":      {"abab", "", false},
		"the second has stopped": {"ababaaaaaaaaaaaaaaaaaaaa", "ab", false},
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

		b.post(cluster.Bulletin{FrontEnd: "open"}, "")
		want("old", false)
		b.post(cluster.Bulletin{FrontEnd: "fe1", TokenKeys: "new"}, "")
		want("old", true)
		want("new", false)
		want("", false)

		time.Sleep(2 * silenceThreshold) // a front end that has stopped does not count
		want("old", false)
	})
}
