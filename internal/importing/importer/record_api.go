package importer

import (
	"maps"
	"slices"

	"dems"
)

// GuestRecordOf converts a record from the form that front ends return.
func GuestRecordOf(listed *dems.GuestRecord) *GuestRecord {
	record := &GuestRecord{
		Left: make(map[uint64]bool, len(listed.Left)), Erased: make(map[uint64]bool, len(listed.Erased)),
		Links: make(map[uint64]dems.UserID, len(listed.Links)), Inherited: listed.Inherited,
	}
	for _, key := range listed.Left {
		record.Left[uint64(key)] = true
	}
	for _, key := range listed.Erased {
		record.Erased[uint64(key)] = true
	}
	for _, link := range listed.Links {
		record.Links[uint64(link.Key)] = link.Customer
	}
	return record
}

// GuestLinksOf converts links to the form that front ends take.
func GuestLinksOf(links map[uint64]dems.UserID) (listed []dems.GuestLink) {
	for _, key := range slices.Sorted(maps.Keys(links)) {
		listed = append(listed, dems.GuestLink{Key: dems.GuestKey(key), Customer: links[key]})
	}
	return listed
}
