//go:build linux

package browser

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
)

// askedFile is a file that raises questions.
type askedFile struct {
	name    string
	earlier string // is imported first, unless it is ""
	file    string
	// answers has the ID of each question, followed by the value to choose or to enter.
	answers []string
	shown   string // with the questions
	want    string // in the preview afterwards
}

const (
	showColumns  = "Type,Seats,Date,Time,Title"
	guestColumns = "Event,Customer,Name,Email"
)

var askedFiles = []askedFile{
	{
		name: "encoding", file: showColumns + "\nseminar,9,2098-01-01,19:00,L\x8ea\n",
		answers: []string{"encoding", "macintosh"}, shown: "LŽa", want: "Léa",
	},
	{
		name: "type, seats and order of dates", file: "Date,Time,Title\n02/03/2098,19:00,Lieder\n",
		answers: []string{"date-order", "mdy", "capacity", "80", "type", "Recital", "add-types", "true"}, want: "3 Feb 2098",
	},
	{
		name: "years", file: showColumns + "\nseminar,9,20 Dec,19:00,Carols\nseminar,9,5 Jan,19:00,Waltzes\n",
		answers: []string{"year", "2096", "two-years", "true"}, want: "5 Jan 2097",
	},
	{
		name: "date and long title", file: "Type,Seats,Time,Title\nseminar,9,19:00," + strings.Repeat("Long ", 50) + "title\n",
		answers: []string{"set=date", "2098-02-08", "shorten", "true"}, want: "8 Feb 2098",
	},
	{
		name: "times", file: showColumns + "\nseminar,9,2098-02-09,7:30,Trio\nseminar,9,2098-02-10,9 PM PST,Duo\n",
		answers: []string{"earliest", "9", "zones", "keep"}, want: "19:30",
	},
	{
		name: "price and publication", file: showColumns + ",Fee per table,Published\nseminar,9,2098-02-13,19:00,Dinner,35,later\n",
		answers: []string{"column=Fee per table", "Fee per table=paid", "doubtful", "import"}, want: "1 new event",
	},
	{
		name:    "corrected date",
		earlier: showColumns + "\nseminar,9,2098-03-01,19:00,Hamlet\n",
		file:    showColumns + "\nseminar,9,2098-03-02,19:00,Hamlet\n",
		answers: []string{"similar", "update"}, want: "1 changed event",
	},
	{
		name:    "cancelled event",
		earlier: showColumns + "\nseminar,9,2098-04-01,19:00,Lear\n",
		file:    showColumns + ",Status\nseminar,9,2098-04-01,19:00,Lear,Cancelled\n",
		answers: []string{"cancelled", "cancel"}, want: "1 cancellation",
	},
	{
		name:    "closing time",
		earlier: showColumns + ",Event ID,Closes\nseminar,9,2098-05-01,19:00,Tosca,tosca,2098-05-01 18:00\n",
		file:    showColumns + ",Event ID,Closes\nseminar,9,2098-05-08,19:00,Tosca,tosca,2098-05-01 18:00\n",
		answers: []string{"closes", "move"}, want: "Sales close",
	},
	{
		name:    "past",
		earlier: showColumns + ",Event ID\nseminar,9,2098-06-01,19:00,Aida,aida\n",
		file:    showColumns + ",Event ID\nseminar,9,2020-06-01,19:00,Aida,aida\n",
		answers: []string{"past", "move"}, want: "1 changed event",
	},
	{
		name: "guests or events", file: "Name,Email,Date,Seats\nAnn Lee,ann@example.org,2098-12-01,1\n",
		answers: []string{"column=Email column=Name", "Email=person", "set=event", "seminar/TOR:ball"}, want: "1 new booking",
	},
	{
		name: "column of names and unclear status", file: "Event,Customer,Name,Guest name,RSVP\n" +
			"seminar/TOR:gala,1,Al Roy,Bob Day,Yes\nseminar/TOR:gala,4,Jo Roy,Kim Day,Maybe\n",
		answers: []string{"column=Guest name column=Name", "Guest name=guestName", "only=RSVP", "RSVP=Yes,Maybe"}, want: "Kim Day",
	},
	{
		name:    "changed contact",
		earlier: guestColumns + "\nseminar/TOR:gala,2,Cy Roy,cy@example.org\n",
		file:    guestColumns + "\nseminar/TOR:gala,2,Cy Roy,roy@example.org\n",
		answers: []string{"contact-changes", "apply"}, want: "1 changed contact",
	},
	{
		name:    "refunded guest",
		earlier: guestColumns + "\nseminar/TOR:gala,3,Di Fox,di@example.org\n",
		file:    guestColumns + ",Status\nseminar/TOR:gala,3,Di Fox,di@example.org,Refunded\n",
		answers: []string{"cancelled", "cancel"}, want: "1 cancellation",
	},
	{
		name:    "corrected guest",
		earlier: "Event,Name,Email\nseminar/TOR:fair,Ed Smyth,ed@example.org\n",
		file:    "Event,Name,Email\nseminar/TOR:fair,Ed Smith,ed@example.org\n",
		answers: []string{"similar", "update"}, want: "1 changed contact",
	},
}

func TestManagerAnswersEveryKindOfQuestion(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	c := harness.StartDevOf(t, 1, t.TempDir())
	manager, _ := dems.ParseUserID(clerk)
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	importEarlier := func(content string) {
		file := &client.Spreadsheet{Content: []byte(content), Contacts: true}
		if strings.HasPrefix(content, "Event,Name,Email") {
			file.Columns = []string{"Name=person", "Email=person"}
		}
		preview, err := api.PreviewImport(t.Context(), file)
		if err == nil {
			_, err = api.Import(t.Context(), file, preview.Plan)
		}
		if err != nil {
			t.Fatalf("importing %q: %v", content, err)
		}
	}
	importEarlier(showColumns + ",Event ID\nseminar,30,2098-12-01,19:00,Ball,ball\nseminar,30,2098-12-02,19:00,Gala,gala\n" +
		"seminar,30,2098-12-03,19:00,Fair,fair\n")

	w := openWindow(t, browser, c.URL, desktopWidth)
	w.selectRole("Manage a city", "Toronto")
	w.click("Import")
	w.has(1, ".dropzone")
	for _, test := range askedFiles {
		t.Log(test.name)
		if test.earlier != "" {
			importEarlier(test.earlier)
		}
		w.answerAndImport(test)
	}

	// A guest who has cancelled is booked again only on request.
	const list = guestColumns + "\nseminar/TOR:gala,2,Cy Roy,roy@example.org\n"
	cy, _ := dems.ParseUserID("TORC:2")
	gala, _ := dems.ParseEventID("TOR:gala")
	if _, err := api.CancelEvent(t.Context(), cy, dems.KeyOf("seminar", gala)); err != nil {
		t.Fatal(err)
	}
	w.dropText("again.csv", list)
	w.showsIn(".summary", "1 row is skipped because the guest has cancelled")
	w.clickOn("[name=rebook]")
	w.showsIn(".summary", "1 new booking")

	// An answer can be changed. Another version of the file keeps the answers on how to read it, but no confirmation.
	const moved = showColumns + "\nseminar,9,04/03/2098,19:00,Hamlet\n"
	w.dropText("moved.csv", moved)
	w.click("The day")
	w.click("They are new")
	w.showsIn(".summary", "1 new event")
	w.click("They are the same")
	w.showsIn(".summary", "1 changed event")
	w.auditLayouts("import-questions", ".questions")
	w.dropText("moved.csv", moved)
	w.has(1, "[data-key=similar] .open")
	w.has(0, "[name=similar]:checked")
	w.has(1, "[name=date-order][value=dmy]:checked")
}

// answerAndImport drops a file, checks that all its questions appear at once, answers them, and confirms the import.
func (w *window) answerAndImport(test askedFile) {
	w.t.Helper()
	w.dropDownload(test.name+".csv", test.file)
	w.shows(test.name + ".csv")
	w.has(len(test.answers)/2, ".question .open")
	w.has(0, ".summary button")
	w.showsIn(".questions", test.shown)
	w.mentionsNoFlags()

	for i := 0; i < len(test.answers); i += 2 {
		question, value := fmt.Sprintf(".question[data-key=%q]", test.answers[i]), test.answers[i+1]
		if evaluate[bool](w, fmt.Sprintf(`Boolean(document.querySelector(%q))`, question+" [data-change=answer]")) {
			w.fill(question+" input", value)
		} else {
			w.clickOn(fmt.Sprintf("%s [value=%q]", question, value))
		}
		w.has(1, question+":not(:has(.open))") // it is answered, and still there
	}

	w.showsIn(".prospect", test.want)
	w.clickOn(".summary button")
	if test.name == "past" {
		w.click("Import anyway")
	}
	w.shows("Imported " + test.name + ".csv")
}
