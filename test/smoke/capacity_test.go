//go:build linux

package smoke

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// TestStatedCapacity checks that a fixed capacity stays fixed, and an automatic one automatic, when events are exported
// and imported in each format. It then moves one of two neighbours, and expects their party to be reported as split.
func TestStatedCapacity(t *testing.T) {
	t.Parallel()
	c, folder := harness.StartDevOf(t, 1, t.TempDir()), t.TempDir()
	// expect runs demsctl with the arguments in line, and checks that it succeeds and prints want.
	expect := func(line, want string) string {
		t.Helper()
		got := c.Try(append(strings.Fields(line), "--user", "TORM0001", "--log-dir", "none")...)
		if got.Status != 0 || !strings.Contains(got.Stdout+got.Stderr, want) {
			t.Fatalf("%s: %v\nwant %s", line, got, want)
		}
		return got.Stdout
	}
	save := func(name, content string) string {
		harness.MustSucceed(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
		return filepath.Join(folder, name)
	}

	const fixed, automatic = " seminar/TORM100531", " seminar/TORA100531"
	expect("plan put TOR:ten "+save("ten.json", `{"rows":[{"row":"A","category":"stalls","places":"1-10"}]}`), "TOR:ten")
	expect("event add --plan TOR:ten --capacity 10"+fixed, "capacity 10,")
	expect("event add --plan TOR:ten --capacity 7"+automatic, "leaves 3 of 10 seats unsold")
	expect("event add --capacity auto"+automatic, "capacity 10,")

	files := map[string]string{}
	for _, format := range []string{"csv", "xlsx", "ndjson"} {
		files[format] = save("events."+format, expect("export events --format "+format, ""))
	}
	for _, file := range files {
		expect("event remove"+fixed, "Removed")
		expect("event remove"+automatic, "Removed")
		expect("import "+file, "")
		// Four unnumbered seats for students, in addition to the plan's ten, raise only the automatic capacity.
		expect("event add --categories stalls=10,student=4"+fixed, "capacity 10,")
		expect("event add --categories stalls=10,student=4"+automatic, "capacity 14,")
	}

	expect("event add --seats-per-customer 2"+fixed, "Updated")
	expect("book --customer TORC:ann --category stalls --places A/1,A/2"+fixed, "Booked")
	expect("ticket reseat 1 A/9", "not side by side")
	expect("schedule --customer TORC:ann -o json", `"split"`)
	expect("changes -o json", `"split":true,"outcome":"reseated"`)
}
