package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/oneline"
)

func TestProblemsOfFrontEnds(t *testing.T) {
	type b = cluster.Bulletin
	failing := []cluster.Problem{{Code: cluster.BackupFailing}}
	revokedBefore := map[string]time.Time{"frontend/retired": time.Now(), "frontend/reissued": time.Now().AddDate(0, 0, -1)}
	for want, all := range map[string][]b{
		"c keys_differ": {{FrontEnd: "a", TokenKeys: "1"}, {FrontEnd: "b", TokenKeys: "1"}, {FrontEnd: "c", TokenKeys: "2"}},
		"a keys_differ, b keys_differ": {
			{FrontEnd: "a", Domain: "x", Account: "1"}, {FrontEnd: "b", Domain: "x", Account: "2"},
			{FrontEnd: "c", Domain: "y", Account: "3"},
		},
		"b backup_failing": {
			{FrontEnd: "a", Age: time.Second, Problems: failing}, {FrontEnd: "a"},
			{FrontEnd: "b", Problems: failing}, {FrontEnd: "b", Age: time.Hour, IsPermanent: true},
		},
		"down unreachable, reissued unreachable": {
			{FrontEnd: "a", TokenKeys: "1"}, {FrontEnd: "open"}, {FrontEnd: "pod", Age: time.Hour, TokenKeys: "2", Problems: failing},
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

func TestDeadFrontEndOutlastsRestartOfNodes(t *testing.T) {
	known := []cluster.Bulletin{
		{FrontEnd: "dead", IsPermanent: true}, {FrontEnd: "pod"}, {FrontEnd: "back", IsPermanent: true, Age: time.Hour},
	}
	views := assessFrontEnds(remember([]cluster.Bulletin{{FrontEnd: "back", IsPermanent: true}}, known, time.Minute), nil)
	if len(views) != 1 || views[0].ID != "dead" || !views[0].Problems.Has(cluster.Unreachable) {
		t.Error(views)
	}
}

func TestRestartedNodeConfirmsDeadFrontEnd(t *testing.T) {
	remembered := cluster.Bulletin{FrontEnd: "a", IsPermanent: true, Age: time.Hour}
	whole := remembered
	whole.TokenKeys = "1"
	if got := confirmed([]board{{"a": whole}, {"a": remembered}}, 2); len(got) != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestTwoServers(t *testing.T) {
	nodes := []cluster.NodeView{{Phase: cluster.Joining}}
	for joined := 1; joined <= 3; joined++ {
		nodes = append(nodes, cluster.NodeView{Phase: cluster.Joined})
		if got := clusterProblems(nodes); got.Has(cluster.TwoServers) != (joined == 2) {
			t.Errorf("%d have joined: %q", joined, got)
		}
	}
}

func TestTwoServersNameTheWayOut(t *testing.T) {
	if got := fmt.Sprint(clusterProblems(make([]cluster.NodeView, 2))); !strings.Contains(got, "demsd go-alone --help.") {
		t.Error(got)
	}
}

func TestOwnProblemsAreLines(t *testing.T) {
	page := strings.Repeat("\xfcber\n", 7000)
	c := &Checker{FrontEnd: "a", RevokedBefore: func() map[string]time.Time { return nil }}
	own := cluster.Bulletin{Problems: []cluster.Problem{{Code: cluster.RenewalFailing, Detail: page}}}
	shown, err := c.frontEnds(own)[0].Problems.MarshalJSON()
	if err != nil || len(shown) > 2*oneline.MaxDetailBytes || strings.Contains(string(shown), `\n`) {
		t.Errorf("%v: %.200s", err, shown)
	}
}

func TestOneNodeCannotFalsifyFrontEnds(t *testing.T) {
	type b = cluster.Bulletin
	alive, dead := b{FrontEnd: "a", IsPermanent: true}, b{FrontEnd: "a", IsPermanent: true, Age: time.Hour}
	with := func(code cluster.ProblemCode) b {
		return b{FrontEnd: "a", IsPermanent: true, Problems: []cluster.Problem{{Code: code}}}
	}
	for name, test := range map[string]struct {
		two, one []b // what two nodes say, and what the third says
		want     cluster.ProblemCode
	}{
		"a dead one is alive":         {[]b{dead}, []b{alive, alive}, cluster.Unreachable},
		"a dead one is not permanent": {[]b{dead}, []b{{FrontEnd: "a", Age: time.Hour}}, cluster.Unreachable},
		"a dead one is forgotten":     {[]b{dead}, nil, cluster.Unreachable},
		"a living one is dead":        {[]b{alive}, []b{dead}, ""},
		"an invented one":             {nil, []b{dead, dead}, ""},
		"an invented problem":         {[]b{alive}, []b{with(cluster.CannotWrite)}, ""},
		"a hidden problem":            {[]b{with(cluster.BackupFailing)}, []b{alive}, cluster.BackupFailing},
		"it reaches only one node":    {[]b{dead}, []b{with(cluster.CannotWrite)}, cluster.CannotWrite},
	} {
		boards := []board{newestOfEach(test.one), newestOfEach(test.two), newestOfEach(test.two)}
		known := confirmed(boards, 2)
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

func TestOlderFrontEndsDoNotHearOfLimitedVisitors(t *testing.T) {
	for level, want := range map[cluster.Level]bool{cluster.Level8: false, cluster.Level9: true} {
		posted := cluster.NewProblems(problemsToPost([]cluster.Problem{{Code: cluster.VisitorsLimited}, {Code: cluster.CannotWrite}}, level)...)
		if posted.Has(cluster.VisitorsLimited) != want || !posted.Has(cluster.CannotWrite) {
			t.Errorf("at level %d, the bulletin has %q", level, posted)
		}
	}
}
