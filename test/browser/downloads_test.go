//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"dems/test/internal/harness"
)

const downloadButton = "Download (Excel)" // of a printable list

// nextTable waits for a download, which must be a workbook, and returns its rows.
func (w *window) nextTable() [][]string {
	w.t.Helper()
	return tableIn(w.t, w.nextDownload())
}

// nextTableText is like nextTable, but returns the result of tableText.
func (w *window) nextTableText() string {
	w.t.Helper()
	return tableText(w.nextTable())
}

// tableIn returns the rows of a workbook, each as long as the first.
func tableIn(t *testing.T, file string) [][]string {
	t.Helper()
	workbook, err := excelize.OpenReader(strings.NewReader(file))
	harness.MustSucceed(t, err)
	defer workbook.Close()

	rows, err := workbook.GetRows(workbook.GetSheetName(0))
	harness.MustSucceed(t, err)
	for i, row := range rows {
		rows[i] = append(row, make([]string, len(rows[0])-len(row))...)
	}
	return rows
}

// tableText returns a line for each row, with commas between the cells.
func tableText(rows [][]string) string {
	var text strings.Builder
	for _, row := range rows {
		text.WriteString(strings.Join(row, ",") + "\n")
	}
	return text.String()
}

// dropDownload drops a file that nextDownload has returned.
func (w *window) dropDownload(name, file string) {
	w.t.Helper()
	w.drop(name, fmt.Sprintf(`Uint8Array.from('%x'.match(/../g), (digits) => parseInt(digits, 16))`, file))
}

// printOut clicks a button that prints, and returns the page's text at the moment of printing.
func (w *window) printOut(button string) string {
	w.t.Helper()
	w.runScript(`window.printed = '', window.print = () => { window.printed = document.body.innerText; }`)
	w.click(button)
	w.waitUntil(`printed !== ''`)
	return evaluate[string](w, `printed`)
}

func (p *consoleProxy) checkInTicket(event string, ticket int) {
	p.t.Helper()
	p.mustSend("TORM0002", http.MethodPost, "/v1/events/"+event+"/check-ins", fmt.Sprintf(`{"ticket":%d}`, ticket))
}

// testListsAreReadAfresh keeps the guest list and the totals open while guests come in.
func testListsAreReadAfresh(t *testing.T, p *consoleProxy) {
	p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-15", "capacity": 9})
	for i, name := range []string{"Ann", "Bob", "Cy", "Di"} { // they get the tickets 1 to 4
		customer := fmt.Sprint("TORC:", i+1)
		p.putContact(customer, name, strings.ToLower(name)+"@example.org")
		p.book(customer, concert)
	}
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.captureDownloads()
	w.click("Print the guest list")
	w.shows("4 seats, 0 checked in")

	// The manager works the door, and returns.
	w.click("Door")
	w.has(1, doorEventList)
	p.checkInTicket(concert, 1)
	w.click("Toronto")
	w.shows("4 seats, 1 checked in")

	p.checkInTicket(concert, 2)
	w.click(downloadButton)
	rows := w.nextTable()
	var arrived []string
	for _, row := range rows[1:] {
		if row[slices.Index(rows[0], "Checked in")] != "" {
			arrived = append(arrived, row[slices.Index(rows[0], "Name")])
		}
	}
	if want := []string{"Ann", "Bob"}; !slices.Equal(arrived, want) {
		t.Errorf("the file has a check-in for %q, want %q", arrived, want)
	}
	w.auditLayouts("fresh-list", "body")

	p.checkInTicket(concert, 3)
	p.putContact("TORC:4", "Diana", "di@example.org")
	p.putEvent(concert, eventFields{"venue": "Annex"})
	paper := w.printOut("Print")
	for _, want := range []string{"3 checked in", "Diana", "Annex"} {
		if !strings.Contains(paper, want) {
			t.Errorf("the printed list lacks %q:\n%s", want, paper)
		}
	}

	// The old list is still on the screen, but it is neither saved nor printed.
	const wholeList = "GET .*/bookings.limit=1000"
	p.on(wholeList, answerHTML(http.StatusBadGateway))
	w.runScript(`window.printed = ''`)
	w.click("Print")
	w.has(1, failureNote)
	w.click(downloadButton)
	w.has(2, failureNote)
	w.waitUntil(`files.length === 0 && printed === ''`)
	w.auditLayouts("fresh-list-failed", "body")
	p.on(wholeList, passOn)
	w.has(1, failureNote) // the list has recovered by itself, but a download needs another click
	w.emulatePrint()
	w.waitUntil(`!document.body.innerText.includes('no file was saved')`)
	w.resize(desktopWidth, "light")

	w.click("Back")
	w.unfold(ticketingFold)
	w.click("Ticket totals")
	w.shows("Total\t4\t3")
	p.checkInTicket(concert, 4)
	w.click(downloadButton)
	if got := w.nextTableText(); !strings.HasSuffix(got, "Total,4,4\n") {
		t.Errorf("the totals are\n%swant 4 booked and 4 checked in", got)
	}
	p.book("TORC:5", concert)
	if paper := w.printOut("Print"); !strings.Contains(paper, "Total\t5\t4") {
		t.Errorf("the printed totals are\n%s\nwant 5 booked and 4 checked in", paper)
	}
}

// testUnreadNameIsNoWalkIn shows a guest whom the counter has named, while her contact can't be read.
func testUnreadNameIsNoWalkIn(_ *testing.T, p *consoleProxy) {
	const zoe = "TORC:walk-in-tgrs5dkn4s"
	p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-15", "capacity": 9})
	p.putContact(zoe, "Zoë Roy", "zoe@example.org")
	p.book(zoe, concert)
	p.on("POST /v1/contact-searches", answerHTML(http.StatusBadGateway))

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.showsIn(".people", zoe)
	w.lacks("Walk-in")

	w.clickOn(".people [data-do=guest]")
	w.click("Show the ticket")
	w.has(1, soldTicketQR)
	w.lacks("Walk-in")
}
