//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"
)

// testDoorNamesOnlyKnownGuests scans tickets that were transferred to every kind of customer.
func testDoorNamesOnlyKnownGuests(_ *testing.T, v *venue) {
	const (
		namedAtCounter = "TORC:walk-in-tgrs5dkn4s"
		withAccount    = "TORC:account-0123456789abcdef"
		renamed        = "TORC:Ann-Lee"
		ofShop         = "TORC:48213"
	)
	v.putContact(namedAtCounter, "Zoë Roy", "zoe@example.org")
	v.putContact(withAccount, "Bob Day", "bob@example.org")
	v.putContact(renamed, "Ann Moss", "ann@example.org")

	receivers := []string{namedAtCounter, withAccount, renamed, ofShop}
	v.stageDoorTickets(len(receivers) + 1) // the last ticket is transferred during the outage
	transfer := func(ticket int, customer string) (code string) {
		path := fmt.Sprintf("/v1/tickets/%d/replacements", ticket)
		return codesIn(v.mustSend("TORM0001", http.MethodPost, path, fmt.Sprintf(`{"customerID":%q}`, customer)))[0]
	}
	var codes []string // of the tickets 6 to 9
	for i, customer := range receivers {
		codes = append(codes, transfer(i+1, customer))
	}
	showsNoCustomer := func(w *window) {
		for _, text := range []string{"TORC:", "Walk-in", "Ann Lee"} {
			w.lacks(text)
		}
	}

	door := v.openReadyDoor()
	for i, code := range codes {
		door.scan(code)
		door.showsScanResult(fmt.Sprint("ticket ", 6+i))
		door.has(1, scanResults+" .is-in")
	}
	showsNoCustomer(door)
	door.auditDoor("transferred")

	// A manager's door can read the contacts. Leaving needs no other tickets.
	manager := v.open("TORM0001", phoneWidth)
	manager.click("Door")
	manager.clickOn("[data-do=choose]")
	manager.click("Leaving")
	manager.stopClock() // so that a result stays until its name arrives
	for i, want := range []string{"ticket 6 · Zoë Roy", "ticket 7 · Bob Day", "ticket 8 · Ann Moss", "ticket 9"} {
		manager.scan(codes[i])
		manager.showsScanResult(want)
	}
	showsNoCustomer(manager)
	manager.auditDoor("transferred-manager")

	door.shows("0 of 5 inside")
	v.goOffline(door)
	door.scan(transfer(5, namedAtCounter))
	door.showsScanResult("transferred")
	door.click("Admit anyway")
	door.showsScanResult("Let in by staff.")

	// The server's result for the uploaded scan has the customer.
	v.setNetwork(passOn)
	door.showsScanResult("ticket 10")
	showsNoCustomer(door)
}
