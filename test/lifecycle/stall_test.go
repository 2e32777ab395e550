package lifecycle

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/story"
)

// missOnePoll makes a node silent for a little longer than the 300 ms that the leader waits for its status.
func (s *scenario) missOnePoll(id cluster.NodeID) {
	s.t.Helper()
	fault := cluster.Fault{Kind: cluster.Partition, Direction: cluster.Outgoing, Lasts: 400 * time.Millisecond}
	if err := s.Node(id).Inject(s.t.Context(), fault); err != nil {
		s.t.Fatal(err)
	}
}

func TestRemovalWaitsForAStalledNode(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		_, stalled, leaving := s.roles()
		s.missOnePoll(stalled)

		s.remove(leaving)
	})
}

func TestWaitForAHungNodeEndsWithARejection(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		_, hung, leaving := s.roles()
		s.hang(hung)

		for _, timeout := range []time.Duration{time.Second, time.Minute} {
			began := time.Now()
			err := story.Change(s.core, timeout, removal(leaving))
			if took := time.Since(began); dems.CodeOf(err) != dems.UnsafeChange || took > 2*time.Second {
				s.t.Errorf("with a timeout of %v: %v after %v, want unsafe_change within 2s", timeout, err, took)
			}
		}
	})
}
