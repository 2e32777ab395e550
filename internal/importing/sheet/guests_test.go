package sheet

import (
	"context"
	"strings"
	"testing"
)

func TestFrenchListsGetTheRightSeats(t *testing.T) {
	const event = "set=event=seminar/TOR:a"

	expectMeanings(t, []example{
		{"customer,Nom,Nombre\n1,Zoë,3\n2,Luc,1", event, "TORC:1 3; TORC:2 1"},
		{"customer,Nombre,Apellido\n1,Ana,Ruiz", event, "TORC:1 1"},
		{"customer,Nombre,Quantity\n1,3,2", event, "header?"},
		{"customer,Nombre,Combien de billets ?\n1,3,2", event, "header?"},
		{"customer,Nb\n1,2", event, "TORC:1 2"},
		{"customer,Combien de billets ?\n1,4", event, "TORC:1 4"},
		{"customer,Number of tickets / Nombre de billets\n1,2", event, "TORC:1 2"},
		{"customer,Réponse\n1,Oui\n2,Non\n3,Peut-être", event, "TORC:1 1; skipped; ?--only 'Réponse=Oui'"},
		{"customer,Présence / Attending\n1,\"Oui, avec plaisir\"\n2,\"Non, désolée\"", event, "TORC:1 1; skipped"},
		{"customer,Serez-vous présent(e) ?\n1,Je serai là\n2,Je ne serai pas là", event, "TORC:1 1; skipped"},
		{"customer,Viendrez-vous accompagné(e) ?\n1,Oui\n2,Non", event, "TORC:1 2; TORC:2 1"},
	})
}

func TestGuestsDoNotBecomeEvents(t *testing.T) {
	const asksForEvent = "; header?--set 'event=TYPE/ID'"

	expectMeanings(t, []example{
		{"ID,Start time,Completion time,Email,Name\n1,2031-01-14 10:01,2031-01-14 10:02,anonymous,Ann Lee", "",
			"header?--column 'Name=person'" + asksForEvent},
		{"Start time,Completion time,Email,Name\n2031-01-14 10:01,2031-01-14 10:02,a@example.org,Ann Lee", "",
			"header?--column 'Email=person'; header?--column 'Name=person'" + asksForEvent},
		{"Name,Date,Start time,Completion time\nChess,2031-03-04,10:00,11:00", "", "2031-03-04 10:00 Chess"},
		{"Name,Start date,Submit date\nChess,2031-03-04,2031-02-01", "", "2031-03-04 Chess"},
		{"Nom,Date,Prénom\nChess,2031-03-04,Zoë", "column=Nom=title", "2031-03-04 Chess"},
		{"Name,Date,Work email\nChess,2031-03-04,a@example.org", "column=Name=title", "2031-03-04 Chess"},
		// A programme may have the address of whoever runs each event.
		{"Name,Date,Start time,Email\nChess,2031-03-04,19:00,a@example.org", "column=Name=title", "2031-03-04 19:00 Chess"},
		{"Name,Date,Capacity,First name,Last name\nChess,2031-03-04,9,Ann,Lee", "", "2031-03-04 Chess"},
		{"Title,Date,Level,Booking\nGo,2031-03-03,,\nChess,2031-03-04,First,Email\nGo,2031-03-05,,", "",
			"2031-03-03 Go; 2031-03-04 Chess; 2031-03-05 Go"},
		{"ID,Start time,End time,Email,Title\n1,2031-03-04 19:00,2031-03-04 20:00,a@example.org,Chess", "", "2031-03-04 19:00 20:00 Chess"},
	})
}

func TestAddressColumnCanBeMappedToTheName(t *testing.T) {
	file, err := Open(context.Background(), strings.NewReader("eventID,customer,Work email\nseminar/TOR:a,1,Ann Lee <a@example.org>"), "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	options := ownOptions()
	options.Contacts = true
	mapping, _ := parseContactMapping("Work email=guestName")
	options.contactColumns = append(options.contactColumns, mapping)
	reading, err := file.Read(options)
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for row := range reading.RowsWithContacts() {
		names = append(names, row.Contact.Name)
	}
	if len(names) != 1 || names[0] != "Ann Lee" {
		t.Errorf("got the names %q, want Ann Lee", names)
	}
}
