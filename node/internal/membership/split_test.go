package membership

import (
	"strings"
	"testing"

	"dems/cluster"
	"dems/internal/stored/memberfile"
)

// Rivals are servers of a second cluster that sells the same seats, here at the addresses a and b. The alarm about each
// says which side should stop: ours if IsGivenUp is set, and otherwise theirs. Since is the last index that both sides
// share, or 0 if it is unknown. The message has to combine all alarms, and each key is a part of it.
func TestNoSingleAlarmDecidesForAll(t *testing.T) {
	for want, sources := range map[string][]rivals{
		"at a and b were given up":    {{"a": {}}, {"a": {}, "b": {}}},
		"at own were given up":        {{"a": {IsGivenUp: true}}},
		"at a and b are selling":      {{"a": {IsGivenUp: true}, "b": {}}}, // blames neither side
		"reports disagree":            {{"a": {IsGivenUp: true}}, {"a": {}}},
		"seq above 812.":              {{"a": {Since: 900}, "b": {Since: 812}}}, // the lower one
		"missing from the other side": {{"a": {Since: 900}, "b": {}}},
	} {
		if got := describeRivals([]string{"own"}, sources...); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// This cluster was last restored from a backup of index 900. former records the cluster that it has left, and at which
// index. If that is the rival, the lower of the two indexes counts. If it is another cluster, the result is 0, for
// unknown.
func TestLastSharedIndex(t *testing.T) {
	own, rival := side{backup: cluster.BackupID{Index: 900}}, cluster.ID{1}
	for name, c := range map[string]struct {
		former memberfile.Former
		want   uint64
	}{
		"without a record":          {memberfile.Former{}, 900},
		"restored to a later point": {memberfile.Former{Cluster: rival, Index: 812}, 812},
		"restored to an earlier":    {memberfile.Former{Cluster: rival, Index: 950}, 900},
		"given up before the last":  {memberfile.Former{Cluster: cluster.ID{2}, Index: 900}, 0},
	} {
		if got := own.lastShared(rival, &c.former); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
