package main

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestCasesAreChosenByRoleOrName(t *testing.T) {
	roles, err := chooseCases("door, schedule,manager/log,door/scans")
	var got []string
	for _, role := range roles {
		for _, c := range role.Cases {
			got = append(got, role.Name+"/"+c.Name)
		}
	}

	// The order is that of costly.Roles. "door" selects both cases of that role, and "schedule" is a case of two roles.
	want := []string{"customer/schedule", "manager/log", "door/search", "door/scans", "shop/schedule"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

// The -costly mode measures how much expensive requests slow down orders. A case misses the target if the slowdown is
// above 3, or if anything fails. By default, each case is measured with 8 and with 64 connections.
func TestCasesThatMissTheTargetAreNamed(t *testing.T) {
	s, err := parseSettings(strings.Fields("-costly -cases door"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	measured := figures{
		slowdown.of("door/search, 8"): 3, slowdown.of("door/search, 64"): 3.1,
		failedOrders.of("door/scans, 8"): 1, failedPages.of("door/scans, 64"): 1,
	}

	var text strings.Builder
	err = writeCostly(&text, s, []system{{name: "tree"}}, []turn{{measured}})
	want := "3 of 4 have a ratio above 3, or failures.\n- door/search, 64\n- door/scans, 8\n- door/scans, 64\n"
	if err != nil || !strings.Contains(text.String(), want) {
		t.Errorf("got %v and\n%s", err, &text)
	}
}

// Only the second of three rounds has a failure, which a median would hide.
func TestFailuresOfOneRoundAreNamed(t *testing.T) {
	s, err := parseSettings(strings.Fields("-costly -cases door/scans -points 8"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}

	var text strings.Builder
	turns := []turn{{figures{}}, {figures{failedOrders.of("door/scans, 8"): 1}}, {figures{}}}
	if err := writeCostly(&text, s, []system{{name: "tree"}}, turns); err != nil || !strings.Contains(text.String(), "- door/scans, 8\n") {
		t.Errorf("got %v and\n%s", err, &text)
	}
}
