//go:build linux

package browser

import (
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

func TestImportAsksWhichColumnHasTheNames(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	c := harness.StartDev(t, t.TempDir())
	for _, event := range []string{"TORE100199", "TORE110199", "TORE120199"} {
		c.Must(clerk, seminar(event, conformance.Operation{"op": "addEvent", "capacity": 9, "title": "Tax for beginners"}))
	}

	w := openWindow(t, browser, c.URL, desktopWidth)
	w.selectRole("Manage a city", "Toronto")
	w.click("Import")
	w.has(1, ".dropzone")

	// Two columns compete, and nothing can be imported until the manager has chosen one.
	w.dropText("rivals.csv", "Name,Email,Guest name\nAnn Lee,ann@example.org,Bob Day\n")
	w.fill("#import-event", "seminar/TORE100199")
	w.has(2, "[value$='=guestName']:not(:checked)")
	w.has(0, "[data-do=confirm]")
	w.mentionsNoFlags()
	w.auditLayouts("import-people", ".questions")

	w.clickOn("[value='Guest name=guestName']")
	w.showsIn(".contacts", "Bob Day")
	w.clickOn("[value='Name=guestName']")
	w.showsIn(".contacts", "Ann Lee")
	w.click("Import 1 row")
	w.shows("Imported rivals.csv")

	// The names would be dropped. The manager may choose that, too.
	w.dropText("unknown.csv", "Qui?,Courriel\nZoë Côté,zoe@example.org\n")
	w.fill("#import-event", "seminar/TORE120199")
	w.click("Ignore “Qui?”")
	w.showsIn(".contacts", "zoe@example.org")
	w.clickOn("[value='Qui?=guestName']")
	w.showsIn(".contacts", "Zoë Côté")
	w.mentionsNoFlags()
	w.click("Import 1 row")
	w.shows("Imported unknown.csv")

	// Two rows have the same name, and only the manager knows whether they are two guests.
	w.dropText("namesakes.csv", "ID,Name\n1,Marie Tremblay\n2,Marie Tremblay\n")
	w.fill("#import-event", "seminar/TORE110199")
	w.clickOn("[value='ID=person']")
	w.mentionsNoFlags()
	w.click("Import 2 rows")
	w.shows("Imported namesakes.csv")
}
