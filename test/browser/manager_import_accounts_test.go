//go:build linux

package browser

import (
	"testing"

	"dems"
	"dems/client"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

func TestImportPreselectsAccounts(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	c := harness.StartDev(t, t.TempDir())
	c.Must(clerk, seminar("TORE100199", conformance.Operation{"op": "addEvent", "capacity": 9, "title": "Tax for beginners"}))

	manager, _ := dems.ParseUserID(clerk)
	zoe, _ := dems.ParseUserID("TORC:account-1")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	registered := dems.ContactWrite{Customer: zoe, Name: "Zoë Côté", Email: "zoe@example.org", SignIn: new(true)}
	if _, err := api.PutContact(t.Context(), registered); err != nil {
		t.Fatal(err)
	}

	w := openWindow(t, browser, c.URL, desktopWidth)
	w.selectRole("Manage a city", "Toronto")
	w.previewGuests([]person{{"Zoe", "Cote", "ZOE@example.org"}, {"Léo", "Côté", "zoe@example.org"}})
	w.has(1, "[name=accounts]:checked")
	w.showsIn(".summary", "2 new bookings and 1 new contact")
	w.showsIn(".prospect > .changes", registered.Name)
	w.mentionsNoFlags()

	w.clickOn("[name=accounts]")
	w.showsIn(".summary", "2 new bookings and 2 new contacts")
	w.has(1, "[name=accounts]:not(:checked)")
	w.mentionsNoFlags()

	w.clickOn("[name=accounts]")
	w.showsIn(".summary", "2 new bookings and 1 new contact")
	w.click("Import 2 rows")
	w.shows("Imported guests.csv")

	event, _ := dems.ParseEventID("TORE100199")
	if _, err := api.GetBooking(t.Context(), zoe, dems.KeyOf("seminar", event)); err != nil {
		t.Errorf("Zoë's account has no booking: %v", err)
	}
	accounts, err := api.FindAccounts(t.Context(), []string{registered.Email})
	if err != nil || len(accounts) != 2 {
		t.Errorf("got the accounts %+v and %v, want Zoë's and Léo's", accounts, err)
	}
}
