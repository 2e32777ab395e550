package target

import (
	"context"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// startLog is a cluster of four processes that records which are started.
type startLog struct {
	Cluster
	started []cluster.NodeID
}

func (*startLog) Description() string     { return "4 nodes" }
func (*startLog) Nodes() []cluster.NodeID { return []cluster.NodeID{"n1", "n2", "n3", "n4"} }

func (l *startLog) Do(_ context.Context, action Action, id cluster.NodeID) error {
	if action == Start {
		l.started = append(l.started, id)
	}
	return nil
}

func TestMembers(t *testing.T) {
	all, ids := &startLog{}, []cluster.NodeID{"n2", "n3", "n4"}
	members, err := Members(all, ids)
	if err != nil {
		t.Fatal(err)
	}

	err = members.Heal(t.Context())
	if err != nil || !slices.Equal(all.started, ids) {
		t.Errorf("started %v, %v; want %v", all.started, err, ids)
	}

	_, err = Members(all, append(ids, "n5"))
	if err == nil || !strings.Contains(err.Error(), "n5") {
		t.Errorf("a member without a process: %v", err)
	}
}
