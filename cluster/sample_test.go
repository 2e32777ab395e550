package cluster

import "testing"

func TestWhichProgramsMatch(t *testing.T) {
	own := Program{Version: "0.11.0+1234abc", Go: "go1.26.8"}
	for other, want := range map[Program]bool{
		own:                                 true,
		{Version: "0.11.0", Go: "go1.26.8"}: true, // built without the commit
		{Version: "0.11.0+1234abc.modified", Go: "go1.26.8"}: true,
		{Version: "0.11.0+9999fff", Go: "go1.26.8"}:          false,
		{Version: "0.12.0", Go: "go1.26.8"}:                  false,
		{Version: "0.11.0+1234abc", Go: "go1.27.0"}:          false,
		{}: false,
	} {
		if got := own.Matches(other); got != want {
			t.Errorf("%v matches %v: got %t, want %t", own, other, got, want)
		}
	}
	if (Program{}).Matches(Program{}) {
		t.Error("two unknown programs match")
	}
}
