package main

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestDefaultsOfModes(t *testing.T) {
	type sizes struct {
		duration      time.Duration
		rounds, kills int
	}
	// The values are the defaults that parseSettings chooses for -duration, -rounds and -kills. "abc" stands for a
	// commit.
	for args, want := range map[string]sizes{
		"":                     {10 * time.Second, 0, 0},
		"-curves":              {2 * time.Second, 2, 0},
		"-stored":              {2 * time.Second, 0, 0},
		"-orders":              {2 * time.Second, 3, 0},
		"-rush":                {20 * time.Second, 3, 0},
		"-rush -against abc":   {20 * time.Second, 3, 3},
		"-costly -against abc": {time.Second, 1, 3},
		"-stored -against abc": {2 * time.Second, 1, 3},
		"-against abc":         {2 * time.Second, 3, 3},
		"-against abc -duration 10s -rounds 1 -kills 0": {10 * time.Second, 1, 0},
	} {
		s, err := parseSettings(strings.Fields(args), io.Discard)
		if got := (sizes{s.duration, s.rounds, s.kills}); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", args, got, err, want)
		}
	}
}

// A list of numbers is sorted, and loses its duplicates.
func TestCounts(t *testing.T) {
	s, err := parseSettings([]string{"-points", "64, 1,8,64"}, io.Discard)
	if err != nil || !slices.Equal(s.points, counts{1, 8, 64}) {
		t.Errorf("got %v, %v", s.points, err)
	}
}

// Each invalid command line is listed with a part of its error message.
func TestWrongSettings(t *testing.T) {
	for args, want := range map[string]string{
		"-curves -stored":                  "choose one",
		"-orders -against a":               "choose one",
		"-rush -stored":                    "choose one",
		"-rush -shapes 64,shop":            `"shop" is not a number of clients`,
		"-profile here":                    "needs -rush",
		"-costly -cases door/log":          `"door/log" is no role and no case of stranger/search,`,
		"-busy 2":                          "need -costly",
		"-rush -peers etcd":                `"etcd" is not one of postgres, redis`,
		"-rush -peers redis -shapes map64": "no map", // the other stores have no seat map
		"-peers redis":                     "needs -rush",
		"-only far":                        "needs -against",
		"-against a -only far,near":        `"near" is not one of idle,`,
		"-against-bin old":                 "needs -against",
		"-points 1,0":                      `"0" is not a number above zero`,
		"-sizes 1,000,000":                 `"000" is not a number above zero`,
		"-round-trip 5ms":                  "even number", // each direction gets half, in whole milliseconds
		"-data curves.svg":                 ".csv",
	} {
		_, err := parseSettings(strings.Fields(args), io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}
