//go:build linux

package browser

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/program/input"
	"dems/test/internal/harness"
)

// testPageGuardsNames checks that the console guards names as demsctl does, because one importer reads both lists.
func testPageGuardsNames(t *testing.T, p *consoleProxy) {
	alphabet := []rune(",;\t\n=+-@''\" \u00a0\u200c|$a𠮷")
	random := rand.New(rand.NewPCG(1, 2))
	var names []string
	var guests []*sheet.Guest
	for range 2000 {
		letters := make([]rune, 1+random.IntN(8))
		for i := range letters {
			letters[i] = alphabet[random.IntN(len(alphabet))]
		}
		name := input.Trim(string(letters)) // as every stored name is
		names = append(names, name)
		guests = append(guests, &sheet.Guest{Seat: new(dems.BookingBody), Name: name})
	}
	var file bytes.Buffer
	harness.MustSucceed(t, sheet.WriteGuests(&file, sheet.CSV, new(dems.EventBody), guests))
	ofGo, err := csv.NewReader(&file).ReadAll()
	harness.MustSucceed(t, err)

	w := p.open(noUser, desktopWidth)
	w.shows("Choose a role")
	list, _ := json.Marshal(names) // strings always can be
	w.runScript(fmt.Sprintf(`import('./sources/manager/sheet.js')
	  .then(({csvFile, guardInside}) => csvFile(%s.map((name) => ['TORC:1', guardInside(name)])).text())
	  .then((text) => { window.guarded = text; })`, list))
	w.waitUntil(`Boolean(window.guarded)`)
	ofConsole, err := csv.NewReader(strings.NewReader(evaluate[string](w, `window.guarded`))).ReadAll()
	harness.MustSucceed(t, err)

	for i, name := range names {
		row := ofGo[i+1] // after the header; it ends with the name and the address
		if got, want := ofConsole[i][1], row[len(row)-2]; got != want {
			t.Fatalf("%q: the console writes %q, and demsctl %q", name, got, want)
		}
	}
}
