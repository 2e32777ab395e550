package gate

import (
	"context"
	"errors"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/peer/replica"
)

// olderLeader is a leader that supports only feature level 2, and accepts every change.
type olderLeader struct {
	replica.Server
	failure error // returned by Status
	changes int
}

func (l *olderLeader) Status(context.Context) (cluster.NodeStatus, error) {
	return cluster.NodeStatus{ID: "n2", Version: "0.2.0", MaxLevel: cluster.Level2}, l.failure
}

func (l *olderLeader) Change(context.Context, cluster.Change) (cluster.Changed, error) {
	l.changes++
	return cluster.Changed{}, nil
}

func TestRaiseIsRelayedOnlyToALeaderThatKnowsTheLevel(t *testing.T) {
	leader := &olderLeader{}
	raise := func(to cluster.Level) (cluster.Changed, error) {
		return relayChange(t.Context(), leader, cluster.Change{Kind: cluster.Raise, Level: to})
	}

	got, err := raise(cluster.Level3)
	if got.Code != dems.UpgradeBlocked || !strings.Contains(got.Detail, `node n2 runs version "0.2.0"`) || leader.changes != 0 {
		t.Errorf("to level 3: %+v, %v, with %d changes", got, err, leader.changes)
	}
	if got, err := raise(cluster.Level2); got.Code != dems.OK || err != nil || leader.changes != 1 {
		t.Errorf("to level 2: %+v, %v, with %d changes", got, err, leader.changes)
	}

	leader.failure = errors.New("no answer")
	if _, err := raise(cluster.Level2); cluster.KindOf(err) != cluster.NotApplied || leader.changes != 1 {
		t.Errorf("without a status: %v, with %d changes", err, leader.changes)
	}
}

// Time zones and settings need feature level 3. Adding a city needs only level 2.
func TestSettingsAreNotRelayedToALeaderThatCannotDecodeThem(t *testing.T) {
	leader := &olderLeader{}
	for _, kind := range []cluster.ChangeKind{cluster.PutZone, cluster.PutSettings} {
		got, err := relayChange(t.Context(), leader, cluster.Change{Kind: kind})
		if got.Code != dems.UpgradeRequired || !strings.Contains(got.Detail, "node n2") || leader.changes != 0 {
			t.Errorf("kind %d: %+v, %v, with %d changes", kind, got, err, leader.changes)
		}
	}

	got, err := relayChange(t.Context(), leader, cluster.Change{Kind: cluster.PutCity})
	if got.Code != dems.OK || err != nil || leader.changes != 1 {
		t.Errorf("a city: %+v, %v, with %d changes", got, err, leader.changes)
	}
}
