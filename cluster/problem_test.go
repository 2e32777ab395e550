package cluster

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestNodeViewsWithProblemsCompareByValue(t *testing.T) {
	problems := []Problem{{Code: NoProgress, Detail: `a "b"`}, {Code: "of_a_later_version", Cause: "new"}}
	for text, want := range map[string][]Problem{
		`{}`:                nil,
		`{"problems":null}`: nil,
		`{"problems":[]}`:   nil,
		`{"problems":[{"code":"no_progress","detail":"a \"b\""},{"code":"of_a_later_version","cause":"new","more":1}]}`: problems,
	} {
		var view NodeView
		if err := json.Unmarshal([]byte(text), &view); err != nil {
			t.Fatal(err)
		}
		if view != (NodeView{Problems: NewProblems(want...)}) || !slices.Equal(view.Problems.All(), want) {
			t.Errorf("%s gives %+v", text, view)
		}
		if view.Problems.Has(NoProgress) != (want != nil) || view.Problems.Has(LowDisk) {
			t.Errorf("%s has other codes", text)
		}
	}
}
