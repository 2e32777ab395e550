package main

import (
	"fmt"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

// TestDrawingComesBackInBulk has a drawing that fills more cells than its plan has rows.
func TestDrawingComesBackInBulk(t *testing.T) {
	t.Parallel()

	const places, rows = 6000, `{"rows":[{"row":"A","places":"1-6000"}]`
	positions := make([]string, places)
	for i := range positions {
		positions[i] = fmt.Sprintf("[%d,-1000]", 25*i)
	}
	drawing := `"drawing":{"positions":[` + strings.Join(positions, ",") +
		`],"shapes":[{"kind":"text","at":[0,0],"height":9,"text":"=\"Süd\",  <b>"}]}`

	source := newStudio(t)
	source.run(cli.ExitDone, "plan put TOR:wide -", rows+"}")
	source.run(cli.ExitDone, "event add seminar/TORM040331 --plan TOR:wide", "")
	plain, _ := source.run(cli.ExitDone, "export plans --format ndjson", "")
	source.run(cli.ExitDone, "plan put TOR:wide -", rows+","+drawing+"}")
	source.run(cli.ExitDone, "plan put TOR:wide -", rows+"}")
	want, _ := source.run(cli.ExitDone, "export plans --format ndjson", "")
	wantText(t, want, drawing)

	for _, format := range []string{"csv", "xlsx", "ndjson"} {
		file, _ := source.run(cli.ExitDone, "export plans --format "+format, "")
		source.run(cli.ExitDone, "plan put TOR:wide -", rows+`,"drawing":null}`)
		source.expect(cli.ExitDone, "export plans --format ndjson", "", plain)

		source.run(cli.ExitDone, "import -", file)
		if got, _ := source.run(cli.ExitDone, "export plans --format ndjson", ""); got != want {
			t.Fatalf("%s gives another drawing, which ends in %s", format, got[len(got)-200:])
		}
	}
}
