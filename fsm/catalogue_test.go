package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// level3Harness returns a cluster that began at level 3. Its batches are stamped.
func level3Harness(t testing.TB) *harness {
	h := newHarness(t)
	h.change(raiseToLevel(cluster.Level3))
	h.stamped = true
	return h
}

func addType(name, label string) dems.Command {
	return dems.Command{Op: dems.AddType, By: user("MTLM:ann"), Event: dems.KeyOf(name, dems.EventID{}), Label: label}
}

func monthlyLimitChange(limit *int) cluster.Change {
	return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{MonthlyLimit: limit}}
}

func zoneChange(city, name, zone string) cluster.Change {
	change := cityChange(city, name)
	change.Kind, change.Zone = cluster.PutZone, zone
	return change
}

// readCatalogue returns the catalogue and its version.
func (h *harness) readCatalogue() (dems.Catalogue, uint64) {
	h.t.Helper()
	answer := h.machine.Query(&cluster.Query{Kind: cluster.CatalogueQuery})
	catalogue, err := cluster.DecodeCatalogue(answer.Result)
	if err != nil {
		h.t.Fatal(err)
	}
	return catalogue, answer.Version
}

// wantText compares the printed form of a value.
func (h *harness) wantText(got any, want string) {
	h.t.Helper()
	if text := fmt.Sprint(got); text != want {
		h.t.Fatalf("got  %s\nwant %s", text, want)
	}
}

// restart replaces the machine by one that is restored from its snapshot. That can renumber its internal tables.
func (h *harness) restart() {
	h.t.Helper()
	before := snapshotBytes(h.t, h.machine.Snapshot())
	h.machine = restoredFrom(h.t, h.machine)
	if !bytes.Equal(snapshotBytes(h.t, h.machine.Snapshot()), before) {
		h.t.Fatal("the restored machine writes another snapshot")
	}
}

func TestAddType(t *testing.T) {
	h := level3Harness(t)
	for _, step := range []struct{ name, label, want string }{
		{"play", "Theatre", "created play Theatre"},
		{"play", "", "updated play Theatre"},
		{"plays", "Drama", "updated play Drama"}, // the plural of an existing type means that type
		{"news", "", "created news "},
		{"new", "", "created new "}, // but a singular doesn't mean its plural
		{"news", "Daily", "updated news Daily"},
		{"seminar", "Talks", "updated seminar Talks"},
	} {
		r := h.want(dems.OK, addType(step.name, step.label))
		h.wantText(fmt.Sprint(r.Outcome, " ", typeID{r.Type, r.TypeName}.key().TypeString(), " ", r.Label), step.want)
	}

	byCustomer := addType("opera", "")
	byCustomer.By = user("TORC:1")
	h.want(dems.ForbiddenRole, byCustomer)

	h.restart()
	catalogue, _ := h.readCatalogue()
	// Each type is {name label}. The built-in ones come first.
	h.wantText(catalogue.Types, "[{conference } {seminar Talks} {tradeshow } {new } {news Daily} {play Drama}]")
}

func TestTypesAreBounded(t *testing.T) {
	h := level3Harness(t)
	var commands []dems.Command
	for i := range dems.MaxTypes - len(dems.EventTypes) {
		commands = append(commands, addType(fmt.Sprint("t", i), ""))
	}
	if last := h.do(commands...)[len(commands)-1]; last.Outcome != dems.Created {
		t.Fatalf("the last type: %+v", last)
	}

	h.want(dems.TooManyTypes, addType("more", ""))
	h.want(dems.OK, addType("t7", "A label still fits"))
	h.restart()
}

func TestUnknownTypeIsRefusedAndNotStored(t *testing.T) {
	h := level3Harness(t)
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))

	adding := withKey(putEvent("play/TORM100519", 1, dems.Details{}), "k")
	swap := commandBy(dems.SwapEvent, "TORC0001", show)
	swap.OldEvent = key("play", "TORM100519")
	for _, command := range []dems.Command{adding, swap, removeTo(show, "play/TOR:a")} {
		h.want(dems.InvalidEventType, command)
	}

	get := commandBy(dems.GetEvent, "TORM0001", "play/TORM100519")
	list := dems.Command{Op: dems.ListEventAvailability, By: user("TORM0001"), Event: dems.KeyOf("play", dems.EventID{})}
	_, unknownVersion := h.query(dems.InvalidEventType, get)
	h.query(dems.InvalidEventType, list)

	h.want(dems.OK, addType("play", ""))
	_, missingVersion := h.query(dems.EventNotFound, get)
	_, emptyVersion := h.query(dems.OK, list)
	if result := h.want(dems.OK, adding); result.Replayed {
		t.Error("the refusal was stored")
	}

	listed, filledVersion := h.query(dems.OK, list)
	// Both reads got a new version when the type was added, and the list got another with the event.
	if unknownVersion >= missingVersion || emptyVersion != missingVersion || filledVersion != h.index ||
		listed.TypeName != "play" || len(listed.Events) != 1 {
		t.Errorf("versions %d, %d, %d and %d, and the list %+v", unknownVersion, missingVersion, emptyVersion, filledVersion, listed)
	}
}

func TestCatalogueNeedsLevel3(t *testing.T) {
	h := level2Harness(t)
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))
	for _, command := range []dems.Command{
		addType("play", ""), commandBy(dems.BookEvent, "TORC:1", show), putEvent("seminar/TOR:a", 1, onDate("2031-01-15")),
		putEvent("play/TORM100519", 1, dems.Details{}), putEvent(show, 1, onDate("2019-05-10")), removeTo(show, "seminar/TORA100519"),
	} {
		h.want(dems.UpgradeRequired, command)
	}
	for _, change := range []cluster.Change{monthlyLimitChange(nil), zoneChange("TOR", "", "Europe/Rome")} {
		if refused := h.change(change); !strings.Contains(refused, "level 3") {
			t.Errorf("change %d: %q", change.Kind, refused)
		}
	}

	schedule, preview := commandBy(dems.GetBookingSchedule, "TORC:1", show), commandBy(dems.PreviewRemoval, "TORM0001", show)
	preview.Bookings = dems.Rebook
	h.query(dems.UpgradeRequired, schedule)
	catalogue, version := h.readCatalogue()
	// The defaults: three built-in types, no zones, a monthly limit of 3, and version 0.
	h.wantText(fmt.Sprint(len(catalogue.Types), catalogue.Zones, *catalogue.Settings.MonthlyLimit, version), "3 [] 3 0")

	h.change(raiseToLevel(cluster.Level3))
	_, ofSchedule := h.query(dems.OK, schedule)
	_, ofPreview := h.query(dems.OK, preview)
	catalogue, version = h.readCatalogue()
	if ofSchedule != h.index || ofPreview != h.index || version != h.index {
		t.Errorf("versions %d, %d and %d after a raise at %d", ofSchedule, ofPreview, version, h.index)
	}
	h.wantText(catalogue.Zones, "[{MTL America/Toronto} {OTW America/Toronto} {TOR America/Toronto}]")
}

func TestZonesAndSettingsAreChanges(t *testing.T) {
	h := level3Harness(t)
	for _, step := range []struct {
		change cluster.Change
		want   string // the incident, the reason for a rejection, or "" if nothing changes
	}{
		{zoneChange("VAN", "", "America/Vancouver"), "there is no city VAN"},
		{zoneChange("BER", "Berlin", "Europe/Berlin"), "City BER is added as Berlin. Its time zone is Europe/Berlin."},
		{zoneChange("BER", "Berlin", "Europe/Berlin"), ""},
		{zoneChange("OTW", "", "UTC"), "The time zone of OTW is UTC."},
		{monthlyLimitChange(new(3)), ""}, // the default
		{monthlyLimitChange(new(0)), "The monthly limit is 0."},
		{monthlyLimitChange(nil), "There is no monthly limit."},
		{monthlyLimitChange(nil), ""},
	} {
		got := h.change(step.change)
		for _, incident := range h.last.Incidents {
			got += incident.Detail
		}
		h.wantText(got, step.want)

		_, version := h.readCatalogue()
		changed := len(h.last.Incidents) > 0
		if (version == h.index) != changed || (h.last.Topology == h.index) != changed {
			t.Errorf("%q at %d: version %d, topology %d", got, h.index, version, h.last.Topology)
		}
	}

	h.change(cityChange("VAN", "Vancouver"))
	h.restart()
	catalogue, _ := h.readCatalogue()
	h.wantText(catalogue.Zones, "[{BER Europe/Berlin} {MTL America/Toronto} {OTW UTC} {TOR America/Toronto}]")
	h.wantText(catalogue.Settings.MonthlyLimit, "<nil>")
}

// The limit counts a customer's events outside the home city. Here, a customer from TOR books events 0 to 6 in MTL.
func TestMonthlyLimitIsASetting(t *testing.T) {
	h := level3Harness(t)
	event := func(i int) string { return fmt.Sprint("seminar/MTL:e", i) }
	for i := range 7 {
		h.want(dems.OK, putEvent(event(i), 1, onDate("2031-01-15")))
	}
	h.want(dems.OK, putEvent("seminar/TOR:home", 1, onDate("2031-01-15")))
	bookAt := func(code dems.Code, i int) { t.Helper(); h.want(code, commandBy(dems.BookEvent, "TORC:1", event(i))) }

	h.change(monthlyLimitChange(new(0)))
	bookAt(dems.MonthlyLimit, 0)
	h.want(dems.OK, commandBy(dems.BookEvent, "TORC:1", "seminar/TOR:home"))

	h.change(monthlyLimitChange(new(4)))
	h.want(dems.OK, holdSeat("TORC:1", event(0), time.Minute))
	for i := 1; i < 4; i++ {
		bookAt(dems.OK, i)
	}
	bookAt(dems.MonthlyLimit, 4)

	h.change(monthlyLimitChange(nil))
	bookAt(dems.OK, 4)
	h.want(dems.OK, commandBy(dems.BookEvent, "MTLC:2", event(5)))
	h.want(dems.OK, commandBy(dems.JoinWaitlist, "TORC:1", event(5)))

	// A lower limit takes no seat away, and counts when the next one is taken.
	h.change(monthlyLimitChange(new(1)))
	h.restart()
	bookAt(dems.OK, 0) // this only confirms the hold
	bookAt(dems.MonthlyLimit, 6)
	h.want(dems.OK, commandBy(dems.CancelEvent, "MTLC:2", event(5)))
	h.wantEffects(h.effects(), "TORC:1 left monthly_limit")
	if schedule := h.scheduleOf("TORC:1"); len(schedule.Bookings) != 6 { // events 0 to 4, and the one at home
		t.Errorf("got the bookings %v, want 6 of them", schedule.Bookings)
	}
}

func TestExportBeginsWithTypes(t *testing.T) {
	h := level3Harness(t)
	h.do(addType("play", ""), addType("seminar", "Talks"), putEvent("play/TOR:b", 2, onDate("2019-05-09")),
		putEvent(show, 1, dems.Details{}), commandBy(dems.BookEvent, "TORC:gone", "play/TOR:b"), holdSeat("TORC:x", "play/TOR:b", 9*time.Second))
	picture := h.machine.Picture()

	// TORC:new reuses the internal number of TORC:gone. No later change may show in the picture's export.
	h.do(commandBy(dems.CancelEvent, "TORC:gone", "play/TOR:b"))
	h.do(commandBy(dems.BookEvent, "TORC:new", show), addType("seminar", "Lectures"), addType("opera", ""))

	var lines []string
	for line := range picture.Export(allCities) {
		lines = append(lines, strings.TrimSpace(fmt.Sprint(line.Kind, " ", line.Event.Key, " ", line.Customer, line.Label)))
	}
	h.wantText(strings.Join(lines, ", "), "type seminar/ Talks, type play/, event play/TOR:b, "+
		"booking play/TOR:b TORC:gone, hold play/TOR:b TORC:x, event seminar/TORM100519")
}
