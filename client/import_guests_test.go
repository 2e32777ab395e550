package client_test

import (
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

func TestGuestKeysAndLinksAreSentInParts(t *testing.T) {
	s, ctx := start(t, "TORM0001", 1, nil), t.Context()
	event := eventKey(t, dems.Seminar, "TORM100519")
	if _, err := s.cluster.Change(ctx, cluster.Change{Kind: cluster.Raise}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.AddEvent(ctx, event, 9); err != nil {
		t.Fatal(err)
	}

	hashes := make([]uint64, dems.MaxGuestKeys+1) // the first and the last are 0, and in different requests
	hashes[1] = 1
	keys, err := s.KeyGuests(ctx, hashes)
	if err != nil || len(keys) != len(hashes) || keys[0] != keys[len(keys)-1] || keys[0] == keys[1] {
		t.Errorf("got %d keys (%v), want %d that are equal if their hashes are", len(keys), err, len(hashes))
	}

	var links []dems.GuestLink
	for key := range dems.GuestKey(dems.MaxPage + 1) {
		links = append(links, dems.GuestLink{Key: key, Customer: userID(t, "MTLC:zoe")})
	}
	if err := s.LinkGuests(ctx, event, links); err != nil {
		t.Fatal(err)
	}
	record, err := s.GuestRecord(ctx, event)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(record.Links, links) {
		t.Errorf("the record has %d links, want the %d that were stored", len(record.Links), len(links))
	}
}
