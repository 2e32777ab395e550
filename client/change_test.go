package client_test

import (
	"iter"
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/fakecluster"
)

var vancouver = dems.City{'V', 'A', 'N'}

func TestChangeIsRepeatedAfterALostAnswer(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)

	s.frontEnds[0].Fault(fakecluster.CutAfter)
	added, err := s.PutNode(t.Context(), "n4", "n4.example:7000")
	if err != nil || added.Node != "n4" || added.Address != "n4.example:7000" || added.Sequence == 0 {
		t.Errorf("%+v, %v", added, err)
	}
}

func TestUpgradeNamesItsLevel(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	for _, step := range []struct {
		to   cluster.Level
		want dems.Code
	}{
		{0, dems.MalformedRequest}, {1, dems.MalformedRequest}, {cluster.MaxLevel + 1, dems.UpgradeBlocked},
		{cluster.MaxLevel, dems.OK}, {cluster.Floor - 1, dems.UpgradeBlocked},
	} {
		upgraded, err := s.UpgradeClusterTo(t.Context(), step.to)
		if dems.CodeOf(err) != step.want || err == nil && upgraded.Level != step.to {
			t.Errorf("to %d: %+v, %v, want %s", step.to, upgraded, err, step.want)
		}
	}
}

func TestMalformedChangeIsNotSent(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)

	_, err := s.RemoveNode(t.Context(), "../../faults")
	wantError(t, err, dems.MalformedRequest)
	_, err = s.PutCity(t.Context(), dems.City{}, "Nowhere")
	wantError(t, err, dems.MalformedRequest)
	_, err = s.PutCity(t.Context(), vancouver, "Qu\xe9bec")
	wantError(t, err, dems.MalformedRequest)

	check(t, nil, 0, len(s.frontEnds[0].Requests()))
}

func lastError[T any](items iter.Seq2[T, error]) (last error) {
	for _, err := range items {
		last = err
	}
	return last
}
