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

func TestConsoleAndManualNameTheFirstVersions(t *testing.T) {
	var want []string
	for level := cluster.Level1; level <= cluster.MaxLevel; level++ {
		want = append(want, fmt.Sprint(int(level), " ", feature.FirstVersion(level)))
	}

	for file, row := range map[string]string{
		"../../frontend/console/operator/levels.js": `(\d+): '([\d.]+)'`,
		"../../docs/operating/upgrade.md":           `(?m)^\| (\d+) \| ([\d.]+) \|`,
	} {
		text, err := os.ReadFile(file)
		var got []string
		for _, match := range regexp.MustCompile(row).FindAllStringSubmatch(string(text), -1) {
			got = append(got, match[1]+" "+match[2])
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %q (%v), want %q", file, got, err, want)
		}
	}
}
