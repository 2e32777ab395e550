//go:build linux

package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

type person struct{ first, last, email string }

func (p person) name() string { return p.first + " " + p.last }

var (
	// notableGuests have five writing systems, a pair of namesakes, a shared address, and names that look like code.
	notableGuests = []person{
		{"Marie", "Côté", "marie@example.org"},
		{"Marie", "Côté", "m.cote@example.net"},
		{"Ольга", "Иванова", "family@example.org"},
		{"Пётр", "Смирнов", "family@example.org"},
		{"Κωνσταντίνος", "Παπαδόπουλος", "kostas@example.org"},
		{"芳", "王", "fang@example.org"},
		{"ليلى", "حداد", "layla@example.org"},
		{"=1+1;=2", "<b>Bold</b>", "bold@example.org"},
	}
	counterGuests = []person{{"Søren", "Aaberg", "soren@example.org"}, {"נועה", "כהן", ""}}
)

// seminarGuests returns notableGuests, and others up to 300.
func seminarGuests() []person {
	firsts := strings.Fields("Ada Ben Chloé Dev Eva Finn Gita Hugo Inès Jon Kai Lena Mateo Nia Omar Pia Quinn Rosa Sam Tess")
	lasts := strings.Fields("Brown Chen Diaz Evans Fischer Gagnon Haddad Ito Jones Kaur Lopez Müller Nguyễn O'Brien Patel")
	guests := slices.Clone(notableGuests)
	for i := 0; len(guests) < 300; i++ {
		guests = append(guests, person{firsts[i%len(firsts)], lasts[i/len(firsts)], fmt.Sprintf("guest%d@example.com", i)})
	}
	return guests
}

// guestFile is what Excel saves in much of Europe: a byte order mark, semicolons, CRLF, and an empty last row. Each
// surname also has a stray space.
func guestFile(guests []person) string {
	var file strings.Builder
	file.WriteString("\ufeffFirst Name;Last Name;E-mail\r\n")
	for _, guest := range guests {
		fmt.Fprintf(&file, "\"%s\";%s ;%s\r\n", guest.first, guest.last, guest.email)
	}
	return file.String() + ";;\r\n"
}

// TestManagerKnowsGuests follows the guests of a seminar from their import to an erasure, on real processes.
func TestManagerKnowsGuests(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	c := harness.StartDev(t, t.TempDir())
	c.Must(clerk, seminar("TORE100199", conformance.Operation{"op": "addEvent", "capacity": 400, "title": "Tax for beginners"}))
	w := openWindow(t, browser, c.URL, desktopWidth)
	w.selectRole("Manage a city", "Toronto")
	w.retryScript(`performance.setResourceTimingBufferSize(100_000)`) // keeps every URL for expectNoTraceOf
	imported := seminarGuests()
	everyone := slices.Concat(imported, counterGuests)

	managerImportsGuests(w, imported)
	managerSellsByName(w)
	managerFindsBySurname(w, everyone)
	managerChecksInByName(w)
	managerPrintsNames(w, everyone)
	managerExportsNames(w, everyone)
	managerErasesGuest(w)
	managerImportsAgain(w, imported)

	if stored := w.expectNoTraceOf("Côté", "Иванова", "حداد", "Aaberg", "@example"); !strings.Contains(stored, `"checkedIn"`) {
		t.Error("the door's stored scans were not searched")
	}
}

func (w *window) previewGuests(guests []person) {
	w.t.Helper()
	w.click("Import")
	w.has(1, ".dropzone")
	w.dropText("guests.csv", guestFile(guests))
	w.fill("#import-event", "seminar/TORE100199")
}

func (w *window) findGuest(text string) {
	w.t.Helper()
	w.click("Find a guest")
	w.fill("#guest", text)
	w.click("Find")
}

func managerImportsGuests(w *window, guests []person) {
	w.previewGuests(guests)
	w.showsIn(".summary", "300 new bookings and 300 new contacts")
	w.has(1, "[name=contacts]:checked")
	for _, guest := range notableGuests {
		w.showsIn(".contacts", guest.name())
	}
	w.lacks("TORC:")
	w.auditLayouts("contacts-import-questions", ".questions")
	w.auditLayouts("contacts-import", ".contacts h3")
	w.click("Import 300 rows")
	w.shows("Imported guests.csv")
}

func managerSellsByName(w *window) {
	w.click("Toronto")
	w.clickOn("[data-do=jump]") // to the seminar's month, January 2099
	w.clickOn(calendarEvent)
	w.click("Sell at the counter")
	for _, guest := range counterGuests {
		w.fill("#buyer", guest.name())
		w.fill("#buyerEmail", guest.email)
		w.clickOn(sellButton)
		w.showsIn(ticketCard, guest.name())
		w.lacks("TORC:")
		w.auditLayouts("contacts-ticket", ".panel", phoneWidth)
		w.click("Next sale")
	}
}

func managerFindsBySurname(w *window, guests []person) {
	bySurname := map[string][]string{}
	for _, guest := range guests {
		bySurname[guest.last] = append(bySurname[guest.last], guest.name())
	}
	for surname, names := range bySurname {
		w.findGuest(surname)
		for _, name := range names {
			w.showsIn("[data-key=found] .owned", name)
		}
	}

	w.findGuest("cote")
	w.showsIn("[data-key=found]", "m.cote@example.net")
	w.has(2, "[data-key=found] .guest")
	w.auditLayouts("contacts-found", ".panel")
}

func managerChecksInByName(w *window) {
	w.click("Door")
	w.clickOn("[data-do=later]") // to the seminar's day
	w.clickOn(doorEventList + " button")
	w.clickOn("#guestName")
	w.typeKeys("aaberg", kb.Enter)
	w.showsIn(".by-name li", "Søren Aaberg")
	w.auditLayouts("contacts-door", ".by-name")
	w.clickOn("[data-do=admitFound]")
	w.showsScanResult("Admit")
	w.showsScanResult("Søren Aaberg")
	w.auditLayouts("contacts-admitted", "body")
}

func managerPrintsNames(w *window, guests []person) {
	w.click("Toronto")
	w.clickOn(calendarEvent)
	w.click("Print the guest list")
	w.fill("#guestOrder", "surname")
	w.showsIn(reportTable+" tbody tr:nth-child(2)", "Søren Aaberg") // only the surname "<b>Bold</b>" sorts before his
	w.auditLayouts("contacts-list", "body")

	w.retryScript(`window.print = () => { window.isPrinted = true; }`)
	w.click("Print")
	w.waitUntil(`window.isPrinted === true`)
	w.emulatePrint()
	paper := evaluate[string](w, `document.body.innerText`)
	for _, guest := range guests {
		if !strings.Contains(paper, guest.name()) {
			w.t.Errorf("the printed list lacks %s", guest.name())
		}
	}
	w.lacks("TORC:")
	w.lacks("@example")
	w.resize(desktopWidth, "light")
}

func managerExportsNames(w *window, guests []person) {
	w.captureDownloads()
	w.click(downloadButton)
	rows := w.nextTable()

	var got, want []string
	for _, row := range rows[1:] {
		cell := func(heading string) string { return row[slices.Index(rows[0], heading)] }
		got = append(got, fmt.Sprintln(cell("Name"), cell("Email"), cell("Checked in") != ""))
	}
	for _, guest := range guests {
		want = append(want, fmt.Sprintln(guest.name(), guest.email, guest.last == "Aaberg"))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		w.t.Errorf("the file has\n%s\nwant\n%s", got, want)
	}
}

func managerErasesGuest(w *window) {
	w.findGuest("Aaberg")
	w.click("Søren Aaberg")
	w.click("Erase…")
	w.showsIn(`[data-key="note erasure"]`, "tickets stay valid")
	w.auditLayouts("contacts-erase", ".panel")
	w.clickOn("[data-do=eraseContact]")
	w.shows("Contact details erased.")
	w.lacks("Aaberg")
	w.has(1, panelRow) // his ticket remains

	w.findGuest("Aaberg")
	w.shows("No tickets found")
	w.has(0, "[data-key=found] .guest")
}

// managerImportsAgain first corrects a name in the console, which the file must not change back. Then it
// corrects an address in the file.
func managerImportsAgain(w *window, guests []person) {
	w.previewGuests(guests)
	w.showsIn(".summary", "Nothing will change")

	w.click("Toronto")
	w.findGuest("Иванова")
	w.click("Ольга Иванова")
	w.click("Edit contact details")
	w.fill("#contactName", "Olga Ivanova")
	w.click("Save the details")
	w.shows("Contact details saved.")

	w.click("Import")
	w.showsIn(".summary", "Nothing will change")

	w.dropText("guests.csv", strings.Replace(guestFile(guests), "guest0@example.com", "ada@example.com", 1))
	w.showsIn("[data-key=similar]", "Ada Brown")
	w.has(0, "[data-do=confirm]")
	w.lacks("TORC:")
	w.click("They are the same")
	w.showsIn(".contacts", "guest0@example.com → ada@example.com")
	w.auditLayouts("contacts-import-change", ".contacts")
	w.click("Import 1 contact")
	w.shows("Imported guests.csv: 1 changed contact.")
	w.click("Toronto")
	w.showsIn(calendarEvent, "302/400") // the imported guests, and the two from the counter
}
