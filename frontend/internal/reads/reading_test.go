package reads

import (
	"testing"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

func TestFinishedReadsKeepNoAnswers(t *testing.T) {
	for size, kept := range map[int]int{keptBytes: keptBytes, keptBytes + 1: len(cluster.Digest{})} {
		q := &reading{answered: wait.NewSignal()}
		q.add(quorum.ReadAnswer{Voter: cluster.Incarnation{Node: "n1", Number: 1}})
		q.decide(&cluster.Answer{Result: make([]byte, size)})
		q.add(quorum.ReadAnswer{Voter: cluster.Incarnation{Node: "n2", Number: 1}})
		if len(q.answers) != 0 || len(q.right.Result) != kept {
			t.Errorf("a reading that is over keeps %d answers; of %d bytes: %d", len(q.answers), size, len(q.right.Result))
		}
	}
}
