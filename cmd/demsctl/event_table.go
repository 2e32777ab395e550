package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"strings"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// eventTable prints events one page at a time, with a row for each category below its event. Optional columns are
// added, and the first column is widened, on the first page that needs it. The header is then printed again.
type eventTable struct {
	keyWidth int // 0 before the first page
	// wide adds the columns HELD, WAITING and TITLE.
	wide   bool
	atDoor bool // adds the column CHECKED IN
	inside bool // adds the column INSIDE, once a guest has checked out
}

// shortKeyWidth is the length of the longest key with a built-in type and a short ID.
const shortKeyWidth = len("conference/TORM100519")

func (t *eventTable) write(page io.Writer, events []dems.EventBody, unknown client.Unknown) {
	before := *t
	t.keyWidth = max(t.keyWidth, shortKeyWidth)

	keys := make([]string, len(events))
	for i, event := range events {
		keys[i] = cli.EventText(unknown, cli.Element("events", i), event.Key())
		t.keyWidth = max(t.keyWidth, len(keys[i]))
		t.wide = t.wide || event.Held+event.Waiting > 0 || caption(event.Caption()) != ""
		t.atDoor = t.atDoor || event.CheckedIn > 0
		t.inside = t.inside || event.Inside != event.CheckedIn

		for _, category := range categoriesOf(&event) {
			t.keyWidth = max(t.keyWidth, len("  "+category.Name))
		}
	}

	head := fmt.Sprintf("%-*s  DATE                   CAPACITY   BOOKED  AVAILABLE", t.keyWidth, "EVENT")
	if t.atDoor {
		head += "  CHECKED IN"
	}
	if t.inside {
		head += "   INSIDE"
	}
	switch {
	case *t == before:
	case len(events) == 0:
		fmt.Fprintln(page, "No events found.")
	case t.wide:
		fmt.Fprintln(page, head+"     HELD  WAITING  TITLE")
	default:
		fmt.Fprintln(page, head)
	}

	for i, event := range events {
		fmt.Fprintf(page, "%-*s  %-10s %-9s  %9d %8d  %9d", t.keyWidth, keys[i], cmp.Or(event.ID.Date, event.Date),
			cmp.Or(event.ID.Slot, event.Slot), event.Capacity, event.Booked, event.Available)
		if t.atDoor {
			fmt.Fprintf(page, "  %10d", event.CheckedIn)
		}
		if t.inside {
			fmt.Fprintf(page, " %8d", event.Inside)
		}
		if t.wide {
			fmt.Fprintf(page, " %8d %8d  %s", event.Held, event.Waiting, caption(event.Caption()))
		}
		fmt.Fprintln(page)
		t.writeCategories(page, &event)
	}
}

func (t *eventTable) writeCategories(page io.Writer, event *dems.EventBody) {
	seats := maps.Collect(event.Categories.All())

	for _, category := range categoriesOf(event) {
		id, _, _ := strings.Cut(category.Name, " ") // labels.addTo may have appended a label to the name
		fmt.Fprintf(page, "%-*s  %20s  %9d %8d  %9d", t.keyWidth, "  "+category.Name, "", seats[id],
			category.Booked, category.Available)
		if t.atDoor {
			fmt.Fprintf(page, "  %10s", "")
		}
		if t.inside {
			fmt.Fprintf(page, " %8s", "")
		}
		if t.wide {
			fmt.Fprintf(page, " %8d", category.Held)
		}
		fmt.Fprintln(page)
	}
}
