//go:build linux

package browser

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/test/fakecluster"
	"dems/test/internal/harness"
)

// testPageShowsOldChanges shows changes that were written at feature levels 2 and 3. They lack the fields of later
// levels, and removing an event replaced the tickets of the bookings that it moved.
func testPageShowsOldChanges(t *testing.T, browser context.Context) {
	fake, err := fakecluster.NewAtLevel1()
	harness.MustSucceed(t, err)
	raise := func(level cluster.Level) {
		_, err := fake.Change(t.Context(), cluster.Change{Kind: cluster.Raise, Level: level})
		harness.MustSucceed(t, err)
	}
	do := func(command dems.Command) {
		command.Time = time.Now().UTC().Truncate(time.Millisecond)
		_, err := fake.Do(t.Context(), command)
		harness.MustSucceed(t, err)
	}
	seminar := func(text string) dems.EventKey {
		id, _ := dems.ParseEventID(text)
		return dems.KeyOf("seminar", id)
	}
	manager, _ := dems.ParseUserID("TORM0001")
	customer, _ := dems.ParseUserID("TORC0001")
	friday, saturday := seminar("TORM200533"), seminar("TORM210533")

	do(dems.Command{Op: dems.AddEvent, By: manager, Event: friday, Capacity: 5})
	do(dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: friday})
	raise(cluster.Level2)
	do(dems.Command{Op: dems.AddEvent, By: manager, Event: saturday, Capacity: 7})
	raise(cluster.Level3)
	do(dems.Command{Op: dems.RemoveEvent, By: manager, Event: friday, Bookings: dems.Rebook})
	raise(cluster.Floor)

	p := startProxyFor(t, browser, fake, rest.Config{})
	w := p.open(customer.String(), desktopWidth)
	w.shows("Any that you printed or saved earlier are no longer valid.")
	w.has(1, bookingCard+" [data-do=tickets]")

	w = p.open(manager.String(), desktopWidth)
	w.clickOn(fmt.Sprintf("[value=%q]", saturdaySeminar))
	w.showsIn(".recent", "TORM0001 added it with 7 seats.")
	w.showsIn(".recent", "which moved 1 booking here.")
}
