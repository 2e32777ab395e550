package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/program/safetext"
)

// A bulletin is a front end's report on itself, which it posts to the nodes every few seconds. A board is one node's
// bulletins. A front end whose last bulletin is an hour old is down. That is a problem only if it is permanent, that is,
// expected to keep running, unlike one in a container.

// majority is that of three nodes.
const majority = 2

// Each key lists the expected problems, as "FRONT_END CODE".
func TestProblemsOfFrontEnds(t *testing.T) {
	type bulletin = cluster.Bulletin
	failing := []cluster.Problem{{Code: cluster.BackupFailing}}
	revokedBefore := map[string]time.Time{"frontend/retired": time.Now(), "frontend/reissued": time.Now().AddDate(0, 0, -1)}
	for want, all := range map[string][]bulletin{
		"c keys_differ": {{FrontEnd: "a", TokenKeys: "1"}, {FrontEnd: "b", TokenKeys: "1"}, {FrontEnd: "c", TokenKeys: "2"}},
		// Front ends need the same ACME account only if they serve the same domain.
		"a keys_differ, b keys_differ": {
			{FrontEnd: "a", Domain: "x", Account: "1"}, {FrontEnd: "b", Domain: "x", Account: "2"},
			{FrontEnd: "c", Domain: "y", Account: "3"},
		},
		// Only the newest bulletin of each front end counts.
		"b backup_failing": {
			{FrontEnd: "a", Age: time.Second, Problems: failing}, {FrontEnd: "a"},
			{FrontEnd: "b", Problems: failing}, {FrontEnd: "b", Age: time.Hour, IsPermanent: true},
		},
		// "retired" was revoked after its last bulletin. "reissued" has run since its revocation, so it is still
		// expected.
		"down unreachable, reissued unreachable": {
			{FrontEnd: "a", TokenKeys: "1"}, {FrontEnd: "without authentication"}, {FrontEnd: "container", Age: time.Hour, TokenKeys: "2", Problems: failing},
			{FrontEnd: "down", Age: time.Hour, IsPermanent: true}, {FrontEnd: "retired", Age: time.Hour, IsPermanent: true},
			{FrontEnd: "reissued", Age: time.Hour, IsPermanent: true},
		},
	} {
		var got []string
		for _, view := range assessFrontEnds(all, revokedBefore) {
			for _, problem := range view.Problems.All() {
				got = append(got, view.ID+" "+string(problem.Code))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The nodes have restarted, and a minute later they have heard only from "back". This front end remembers the others.
func TestDeadFrontEndOutlastsRestartOfNodes(t *testing.T) {
	known := []cluster.Bulletin{
		{FrontEnd: "dead", IsPermanent: true}, {FrontEnd: "container"}, {FrontEnd: "back", IsPermanent: true, Age: time.Hour},
	}
	views := assessFrontEnds(remember([]cluster.Bulletin{{FrontEnd: "back", IsPermanent: true}}, known, time.Minute), nil)
	if len(views) != 1 || views[0].ID != "dead" || !views[0].Problems.Has(cluster.Unreachable) {
		t.Error(views)
	}
}

// A node that has restarted remembers a front end, but not the content of its bulletin. It still counts as a witness.
func TestRestartedNodeConfirmsDeadFrontEnd(t *testing.T) {
	remembered := cluster.Bulletin{FrontEnd: "a", IsPermanent: true, Age: time.Hour}
	whole := remembered
	whole.TokenKeys = "1"
	if got := confirmed([]board{{"a": whole}, {"a": remembered}}, majority); len(got) != 1 {
		t.Errorf("got %+v", got)
	}
}

// A cluster of exactly two nodes is a problem, because it cannot lose either. A node that is still joining does not
// count.
func TestTwoServers(t *testing.T) {
	nodes := []cluster.NodeView{{Phase: cluster.Joining}}
	for joined := 1; joined <= 3; joined++ {
		nodes = append(nodes, cluster.NodeView{Phase: cluster.Joined})
		if got := clusterProblems(nodes); got.Has(cluster.TwoServers) != (joined == 2) {
			t.Errorf("%d have joined: %q", joined, got)
		}
	}
}

func TestTwoServersProblemSaysHowToContinueAlone(t *testing.T) {
	if got := fmt.Sprint(clusterProblems(make([]cluster.NodeView, 2))); !strings.Contains(got, "demsd go-alone --help.") {
		t.Error(got)
	}
}

// A problem may quote a long error page with invalid UTF-8. The status shows it as one short line. The limit is doubled
// to leave room for the JSON around it.
func TestOwnProblemsAreLines(t *testing.T) {
	page := strings.Repeat("\xfcber\n", 7000)
	c := &Checker{FrontEnd: "a", RevokedBefore: func() map[string]time.Time { return nil }}
	own := cluster.Bulletin{Problems: []cluster.Problem{{Code: cluster.RenewalFailing, Detail: page}}}
	shown, err := c.frontEnds(own)[0].Problems.MarshalJSON()
	if err != nil || len(shown) > 2*safetext.MaxDetailBytes || strings.Contains(string(shown), `\n`) {
		t.Errorf("%v: %.200s", err, shown)
	}
}

func TestOneNodeCannotFalsifyFrontEnds(t *testing.T) {
	type bulletin = cluster.Bulletin
	alive, dead := bulletin{FrontEnd: "a", IsPermanent: true}, bulletin{FrontEnd: "a", IsPermanent: true, Age: time.Hour}
	with := func(code cluster.ProblemCode) bulletin {
		return bulletin{FrontEnd: "a", IsPermanent: true, Problems: []cluster.Problem{{Code: code}}}
	}
	for name, test := range map[string]struct {
		two, one []bulletin // what two nodes say, and what the third says
		want     cluster.ProblemCode
	}{
		"a dead one is alive": {two: []bulletin{dead}, one: []bulletin{alive, alive}, want: cluster.Unreachable},
		"a dead one is not permanent": {
			two: []bulletin{dead}, one: []bulletin{{FrontEnd: "a", Age: time.Hour}}, want: cluster.Unreachable,
		},
		"a dead one is forgotten": {two: []bulletin{dead}, one: nil, want: cluster.Unreachable},
		"a living one is dead":    {two: []bulletin{alive}, one: []bulletin{dead}, want: ""},
		"an invented one":         {two: nil, one: []bulletin{dead, dead}, want: ""},
		"an invented problem":     {two: []bulletin{alive}, one: []bulletin{with(cluster.CannotWrite)}, want: ""},
		"a hidden problem":        {two: []bulletin{with(cluster.BackupFailing)}, one: []bulletin{alive}, want: cluster.BackupFailing},
		// This is the one exception: a front end that is cut off from the majority has no other way to report it.
		"it reaches only one node": {
			two: []bulletin{dead}, one: []bulletin{with(cluster.CannotWrite)}, want: cluster.CannotWrite,
		},
	} {
		boards := []board{newestOfEach(test.one), newestOfEach(test.two), newestOfEach(test.two)}
		known := confirmed(boards, majority)
		var got cluster.ProblemCode
		for _, view := range assessFrontEnds(append(cutOffFrontEnds(boards, known), known...), nil) {
			for _, problem := range view.Problems.All() {
				got += problem.Code
			}
		}
		if got != test.want || len(known) != len(test.two) {
			t.Errorf("%s: got %q, want %q; remembered are %+v", name, got, test.want, known)
		}
	}
}
