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

	want := []string{"customer/schedule", "manager/log", "door/search", "door/scans", "shop/schedule"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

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
