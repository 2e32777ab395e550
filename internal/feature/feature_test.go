package feature_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"dems/cluster"
	"dems/internal/feature"
)

func TestManualNamesTheFirstVersions(t *testing.T) {
	var want []string
	for level := cluster.Level1; level <= cluster.MaxLevel; level++ {
		want = append(want, fmt.Sprint(int(level), " ", feature.FirstVersion(level)))
	}

	text, err := os.ReadFile("../../docs/operating/upgrade.md")
	var got []string
	for _, match := range regexp.MustCompile(`(?m)^\| (\d+) \| ([\d.]+) \|`).FindAllStringSubmatch(string(text), -1) {
		got = append(got, match[1]+" "+match[2])
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the manual has %q (%v), want %q", got, err, want)
	}
}
