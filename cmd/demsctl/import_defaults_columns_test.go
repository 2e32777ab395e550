package main

import (
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

func TestPricedShowsAreNotOnSaleForFree(t *testing.T) {
	t.Parallel()

	const programme = "eventID,Date,Title,Price\nhamlet,2031-03-04,Hamlet,£35\nlear,2031-03-05,Lear,Varies\nfair,2031-03-06,Fair,Free\n"
	const command = "import - --type seminar --capacity 9"
	b := newRealBoxOffice(t)
	guest := b.as("TORC0001")

	_, stderr := b.run(cli.ExitUsage, command, programme)
	wantText(t, stderr, "--column 'Price=paid'")
	wantText(t, stderr, "--column 'Price=ignore'")

	// Ignoring the prices leaves the events as an earlier release has imported them.
	b.expect(cli.ExitDone, command+" --column 'Price=ignore'", programme, "Imported: 3 created.\n")
	b.expect(cli.ExitDone, command+" --column 'Price=paid'", programme, "Imported: 2 updated, 1 unchanged.\n")
	b.run(cli.ExitDone, command, "eventID;Date;Payant\ncid;2031-03-07;oui\n")

	for _, id := range []string{"hamlet", "lear", "cid"} {
		guest.run(cli.ExitRefused, "book seminar/TOR:"+id, "")
	}
	guest.run(cli.ExitDone, "book seminar/TOR:fair", "")
}

func TestUnpublishedShowsAreNotOnSale(t *testing.T) {
	t.Parallel()

	const programme = "Date;Titre;Statut;Publié\n2031-03-04;Le Cid;Brouillon;oui\n2031-03-05;Phèdre;;non\n" +
		"2031-03-06;ANNULÉ - Tartuffe;;oui\n2031-03-07;Horace;Privé;oui\n2031-03-08;Médée;;oui\n"
	const command = "import - --type seminar --capacity 9"
	b := newRealBoxOffice(t)

	_, stderr := b.run(cli.ExitUsage, command, programme)
	wantText(t, stderr, "--doubtful skip")
	wantText(t, stderr, "--doubtful import")
	b.expect(cli.ExitDone, command+" --doubtful skip", programme, "Imported: 1 created, 4 cancelled and skipped.\n")
	b.expect(cli.ExitDone, command+" --doubtful import", programme, "Imported: 1 created, 1 unchanged, 3 cancelled and skipped.\n")
}

func TestNamesOfGuestsDoNotBecomeEvents(t *testing.T) {
	t.Parallel()

	const list = "Name,Email,Date,Seats\nAnn Lee,ann@example.org,2031-03-04,2\n"
	const asGuests, asEvents = "--column 'Email=person' --column 'Name=person'", "--column 'Name=title'"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "import -", "event,date,capacity,seatsPerCustomer\nseminar/TOR:gala,2031-03-09,9,4\n")

	_, stderr := b.run(cli.ExitUsage, "import - --type seminar", list)
	wantText(t, stderr, asGuests)
	wantText(t, stderr, asEvents)
	if events, _ := b.run(cli.ExitDone, "export events", ""); strings.Contains(events, "Ann") {
		t.Errorf("a guest has become an event:\n%s", events)
	}

	_, stderr = b.run(cli.ExitUsage, "import - --type seminar "+asGuests, list)
	wantText(t, stderr, "--set 'event=TYPE/ID'")
	stdout, _ := b.run(cli.ExitDone, "import - --set event=seminar/TOR:gala "+asGuests, list)
	wantText(t, stdout, "1 booked")
	b.expect(cli.ExitDone, "import - --type seminar "+asEvents, list, "Imported: 1 created.\n")
}

func TestFrenchCountsAndRangesKeepTheirValues(t *testing.T) {
	t.Parallel()

	const guests = "import - --set event=seminar/TOR:salon"
	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "import - --capacity 9", "event;Du;Au;seatsPerCustomer\nseminar/TOR:salon;2031-03-04;2031-03-06;4\n")
	events, _ := b.run(cli.ExitDone, "export events", "")
	wantText(t, events, "2031-03-06")

	b.run(cli.ExitUsage, guests, "customer;Nombre\nlea;0\nluc;2\n")
	b.run(cli.ExitDone, guests, "customer;Nombre\nzoe;3 pers.\n")
	bookings, _ := b.run(cli.ExitDone, "export bookings seminar/TOR:salon", "")
	wantText(t, bookings, "TORC:zoe,TOR:salon,seminar,3")
}

func TestAdviceKeepsAColumnOfDates(t *testing.T) {
	t.Parallel()

	const programme = "Title,Date,End date\nA,2031-03-04,the 6th\nB,2031-03-07,the 9th\nC,2031-03-10,the 12th\nD,2031-03-14,2031-03-15\n"
	_, stderr := newRealBoxOffice(t).run(cli.ExitUsage, "import - --type seminar --capacity 9", programme)
	for line := range strings.Lines(stderr) {
		if strings.Contains(line, "demsctl import -") && strings.Contains(line, "=ignore") {
			t.Errorf("the advised command drops a column: %s", line)
		}
	}
}
