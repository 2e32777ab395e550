package bookmark

import (
	"testing"
	"time"

	"dems"
)

// Consumers have stored these.
func TestChecksNeverChange(t *testing.T) {
	const cluster = "5f0c2a9e00112233445566778899aabb"
	position, at := dems.Position{Index: 812, Offset: 17}, time.Date(2031, 5, 1, 9, 0, 0, 1e6, time.UTC)

	for want, check := range map[string]string{
		"812.17":                      "",
		"812.17-5f0c2a9e":             OfCluster(cluster),
		"812.17-5f0c2a9e13e61d3d640f": OfChange(cluster, position, at),
		"812.17-5f0c2a9ee1b47387809e": OfFloor(cluster, position),
	} {
		if got := Text(position, check); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if parsed, read, ok := Parse(" " + want + "\n"); !ok || parsed != position || read != check {
			t.Errorf("%s is read as %s, %q, %v", want, parsed, read, ok)
		}
	}
}

func TestDamagedBookmarksAreRefused(t *testing.T) {
	for _, text := range []string{
		"", "-5f0c2a9e", "812-5f0c2a9e", "812.17-", "812.17-5f0c2a", "812.17-5f0c2a9e41", "812.17-5f0c2a9x",
		"812.17-5f0c2a9e-5f0c2a9e",
	} {
		if _, _, ok := Parse(text); ok {
			t.Errorf("%q is taken for a bookmark", text)
		}
	}
}
