package main

import (
	"maps"
	"slices"
	"testing"
)

func TestEachLinkIsDelayedOnce(t *testing.T) {
	got := distantPeers(nodeNames(3), "n2")

	want := map[string][]string{"n1": {"frontends", "n2"}, "n3": {"frontends", "n2", "n1"}}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
