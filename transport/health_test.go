package transport

import (
	"reflect"
	"strings"
	"testing"

	"dems/cluster"
	"dems/internal/program/safetext"
)

var testHealth = cluster.Health{
	Problems: []cluster.Problem{{Code: "of_a_later_version", Detail: "Montréal"}}, Silent: []cluster.NodeID{"n2"},
}

func TestHealthCarriesOnlyLinesOfText(t *testing.T) {
	encoded := write(t, testHealth, healthFields)
	if got, err := read(encoded, healthFields); err != nil || !reflect.DeepEqual(got, testHealth) {
		t.Errorf("got %+v, %v", got, err)
	}

	for _, bad := range []string{"\n", "\x1b", "\xff"} {
		if _, err := read([]byte(strings.Replace(string(encoded), "M", bad, 1)), healthFields); err == nil {
			t.Errorf("a detail with %q is accepted", bad)
		}
		if line := oneLine(bad + strings.Repeat("é", safetext.MaxDetailBytes)); line != strings.Repeat("é", safetext.MaxDetailBytes/2-1) {
			t.Errorf("a node would send %q", line)
		}
	}
}
