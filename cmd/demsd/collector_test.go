package main

import "testing"

func TestCollectorPercent(t *testing.T) {
	const mebibyte = 1 << 20
	for name, test := range map[string]struct {
		live, scanned uint64 // MiB
		want          int
	}{
		"before the first collection": {0, 0, 50},
		"a small state":               {40, 5, 50},
		"a medium one":                {192, 10, 25},
		"many bookings":               {1000, 50, 12},
		"many customers":              {1000, 750, 40},
		"garbage counts as scanned":   {1000, 1200, 50},
	} {
		if got := collectorPercent(test.live*mebibyte, test.scanned*mebibyte); got != test.want {
			t.Errorf("%s: %d %%, want %d", name, got, test.want)
		}
	}
}

func TestFrontEndPercent(t *testing.T) {
	for mebibytes, want := range map[uint64]int{0: 100, 192: 100, 320: 80, 400: 60, 600: minFrontEndPercent, 5000: minFrontEndPercent} {
		if got := frontEndPercent(heapSizes{live: mebibytes << 19, stacks: mebibytes << 19}, 640<<20); got != want {
			t.Errorf("%d MiB: %d %%, want %d", mebibytes, got, want)
		}
	}
}
