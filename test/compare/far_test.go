package main

import (
	"maps"
	"slices"
	"testing"
)

// To simulate distance, a node delays its traffic with some peers in both directions, so only one end of a link may list
// the other. The link between the leader and the front ends is not delayed.
func TestEachLinkIsDelayedOnce(t *testing.T) {
	const leader = "n2"
	got := distantPeers(nodeNames(3), leader)

	want := map[string][]string{"n1": {"frontends", "n2"}, "n3": {"frontends", "n2", "n1"}}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
