package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

const (
	gala         = "seminar/TOR:gala"
	importGuests = "import - --contacts --set event=" + gala
	importPeople = importGuests + " --column Name=person --column Email=person"

	annAndBob = "Name,Email\nAnn Lee,ann@example.org\nBob Smyth,bob@example.org\n"
)

func withGala(b *boxOffice) *boxOffice {
	b.t.Helper()
	b.run(cli.ExitDone, "event add "+gala+" --date 2098-03-04 --capacity 9 --seats-per-customer 4", "")
	return b
}

// galaGuests returns the customer of each ticket of the gala, oldest first.
func (b *boxOffice) galaGuests() []string {
	b.t.Helper()
	listed, _ := b.run(cli.ExitDone, "event bookings "+gala+" -o json", "")
	return regexp.MustCompile(`[A-Z]{3}C:[\w-]+`).FindAllString(listed, -1)
}

func (b *boxOffice) wantGalaSeats(want int) {
	b.t.Helper()
	b.says(cli.ExitDone, "event show "+gala+" -o json", "", fmt.Sprintf(`"booked":%d,`, want))
}

func TestAttendeeNumberIsNotTheShopsCustomer(t *testing.T) {
	t.Parallel()
	const list = "Attendee #,Name,Email\n243,Ann Lee,ann@example.org\n"
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, importGuests, list)

	b.says(cli.ExitRefused, "contact show TORC:243", "", "contact_not_found")
	b.run(cli.ExitDone, "book "+gala+" --customer TORC:243", "")
	b.says(cli.ExitDone, importGuests, list, "1 unchanged")
	b.wantGalaSeats(2)
}

func TestGeneratedIDsDifferBetweenClusters(t *testing.T) {
	t.Parallel()
	var guests [2]string
	for i := range guests {
		b := withGala(newRealBoxOffice(t))
		b.run(cli.ExitDone, importPeople, annAndBob)
		guests[i] = b.galaGuests()[0]
	}
	if guests[0] == guests[1] {
		t.Errorf("got the ID %s in both clusters, so anybody can compute it", guests[0])
	}
}

func TestRegisteredRenamedOrCorrectedGuestHasOneSeat(t *testing.T) {
	t.Parallel()
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, "contact put TORC:ann --name 'Ann Lee' --email ann@example.org --sign-in", "")
	b.run(cli.ExitDone, "book "+gala+" --customer TORC:ann", "")
	b.says(cli.ExitDone, importPeople, annAndBob, "1 booked, 1 unchanged")

	b.run(cli.ExitDone, "contact put TORC:ann --name 'Ann Roy' --email roy@example.org --sign-in", "")
	b.says(cli.ExitDone, importPeople, annAndBob, "2 unchanged")

	corrected := strings.Replace(annAndBob, "Smyth", "Smith", 1)
	b.says(cli.ExitUsage, importPeople, corrected, "row 3", "--similar update", "--similar add")
	b.says(cli.ExitDone, importPeople+" --similar update", corrected, "2 unchanged", "1 changed")
	b.says(cli.ExitDone, importPeople, corrected, "2 unchanged")
	b.says(cli.ExitDone, "event bookings "+gala+" --names", "", "Ann Roy", "Bob Smith")
	b.wantGalaSeats(2)
}

func TestGuestWhoHasCancelledIsNotBookedAgain(t *testing.T) {
	t.Parallel()
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, importPeople, annAndBob)
	ann := b.galaGuests()[0]

	for _, line := range []string{"cancel " + gala + " --customer " + ann, "contact erase " + ann, "history trim --before now --yes"} {
		if strings.HasPrefix(line, "history") {
			b.as("").run(cli.ExitDone, line, "")
		} else {
			b.run(cli.ExitDone, line, "")
		}
		b.says(cli.ExitDone, importPeople+" -o json", annAndBob, `"booked":0`, `"left":1`, `"created":0,"updated":0,"unchanged":1`)
	}
	b.run(cli.ExitRefused, "contact show "+ann, "")

	b.run(cli.ExitDone, "event remove "+gala+" --bookings cancel", "")
	withGala(b).says(cli.ExitDone, importPeople, annAndBob, "2 booked")

	b.run(cli.ExitDone, "cancel "+gala+" --customer "+ann, "")
	b.says(cli.ExitDone, importPeople, annAndBob, "--rebook")
	b.says(cli.ExitDone, importPeople+" --rebook", annAndBob, "1 booked")
}

func TestCancellationBelowLevel11IsKnownBeforeAndAfterTheRaise(t *testing.T) {
	t.Parallel()
	const list = "Attendee #,Name,Email\n1,Ann Lee,ann@example.org\n2,Bob Smyth,bob@example.org\n"
	b := withGala(newBoxOfficeAtTheFloor(t))
	b.run(cli.ExitDone, importGuests, list)
	b.run(cli.ExitDone, "cancel "+gala+" --customer "+b.galaGuests()[0], "")

	b.says(cli.ExitDone, importGuests+" -o json", list, `"booked":0`, `"left":1`)
	b.run(cli.ExitDone, "cluster upgrade --yes", "")
	b.says(cli.ExitDone, importGuests+" -o json", list, `"booked":0`, `"left":1`)
}

func TestOnlyTheCancelledOrderIsSkipped(t *testing.T) {
	t.Parallel()
	const orders = "Customer,Order ID\nann,o1\nann,o2\n"
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, importGuests, orders)

	b.run(cli.ExitDone, "order cancel o1 --customer TORC:ann", "")
	b.says(cli.ExitDone, importGuests+" -o json", orders, `"booked":0`, `"left":1`)
	b.run(cli.ExitDone, "order cancel o2 --customer TORC:ann", "")
	b.says(cli.ExitDone, importGuests+" -o json", orders+"ann,o3\n", `"booked":1`, `"left":2`)
}

func TestRefundedRowAsks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		list          string
		before, after int
	}{
		"a guest":              {"Customer,Status\nann,%s\nbob,Paid\n", 2, 1},
		"a party":              {"Customer,Seats,Statut\nann,3,%s\nbob,1,Payé\n", 4, 1},
		"one seat of an order": {"Customer,Order ID,Status\nann,o1,Paid\nann,o1,%s\nann,o1,Paid\n", 3, 2},
		"one of two orders":    {"Customer,Order ID,Seats,Status\nann,o1,2,%s\nann,o2,1,Paid\n", 3, 1},
		"an attendee":          {"Order #,Attendee #,Name,Status\n7,1,Ann,%s\n7,2,Bob,Paid\n", 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := withGala(newRealBoxOffice(t))
			b.run(cli.ExitDone, importGuests, fmt.Sprintf(test.list, "Paid"))
			refunded := fmt.Sprintf(test.list, "Refunded")

			b.says(cli.ExitUsage, importGuests, refunded, "--cancelled cancel", "--cancelled keep")
			b.run(cli.ExitDone, importGuests+" --cancelled keep", refunded)
			b.says(cli.ExitDone, importGuests+" --cancelled cancel --dry-run -o json", refunded, `"op":"cancelTicket"`, `"removed":1`)
			b.wantGalaSeats(test.before)

			b.says(cli.ExitDone, importGuests+" --cancelled cancel -o json", refunded, `"removed":1`)
			b.run(cli.ExitDone, importGuests, refunded)
			b.wantGalaSeats(test.after)
		})
	}
}

func TestCancelledTicketFreesItsSeatForANewRow(t *testing.T) {
	t.Parallel()
	const list = "Customer,Seats,Status\nann,4,%s\nbob,4,Paid\n"
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, importGuests, fmt.Sprintf(list, "Paid"))

	for _, flags := range []string{" --dry-run", ""} {
		b.says(cli.ExitDone, importGuests+" --cancelled cancel"+flags, fmt.Sprintf(list, "Refunded")+"cy,4,Paid\n", "1 booked")
	}
}

func TestOtherColumnsAskAlsoInAnotherCity(t *testing.T) {
	t.Parallel()
	const line, list = "import - --set event=" + gala, "Name,Email\nAnn,ann@example.org\n"

	for _, user := range []string{"TORM0001", "MTLM0001"} {
		b := withGala(newBoxOffice(t))
		importer := b.as(user)
		importer.run(cli.ExitDone, line+" --column Name=person", list)

		importer.says(cli.ExitUsage, line, list, "Email=person", "--similar update")
		importer.says(cli.ExitDone, line+" --column Name=person --column Email=person --similar update", list, "1 unchanged")
		b.wantGalaSeats(1)
	}
}

func TestRefundedRowCancelsNoOtherTicketOfItsOrder(t *testing.T) {
	t.Parallel()
	const heading, cancel = "Customer,Order ID,Status\n", importGuests + " --cancelled cancel"
	b := withGala(newRealBoxOffice(t))
	b.run(cli.ExitDone, importGuests, heading+strings.Repeat("ann,o1,Paid\n", 3))

	b.says(cli.ExitUsage, cancel, heading+"ann,o1,Refunded\n", "--cancelled keep")
	for range 2 {
		b.run(cli.ExitDone, cancel+" --only Status=Paid", heading+"ann,o1,Paid\nann,o1,Checked in\nann,o1,Refunded\n")
		b.wantGalaSeats(2)
	}
}

func TestCancelledTicketOfAnOrderDoesNotComeBack(t *testing.T) {
	t.Parallel()
	const list = "Customer,Order ID,Category\nann,o1,stalls\nann,o1,balcony\nann,o2,stalls\n"

	for _, b := range []*boxOffice{newBoxOfficeAtTheFloor(t), newRealBoxOffice(t)} {
		withGala(b).run(cli.ExitDone, "event add "+gala+" --categories stalls=5,balcony=4", "")
		b.run(cli.ExitDone, importGuests, list)
		for _, ticket := range []string{"2", "3"} {
			b.run(cli.ExitDone, "ticket cancel "+ticket, "")
		}
		b.says(cli.ExitDone, importGuests+" -o json", list, `"booked":0`, `"left":3`)
	}
}
