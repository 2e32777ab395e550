package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cmd/internal/cli"
	"dems/test/testscale"
)

// oddTypes are ticket types that an import could misread, or mistake for each other.
var oddTypes = []string{"Adult", "adult", "Child", "Child, under 12", "Adult; Child", "=1+1", "None", "1.0", "[x]", `"Élève"`}

func jsonList(names []string) string {
	text, _ := dems.NewTicketTypes(names...).MarshalJSON()
	return string(text)
}

// drawTypes returns a list for an event. Every fourth one is full.
func drawTypes(random *rand.Rand) (names []string) {
	for _, i := range random.Perm(len(oddTypes))[:random.IntN(5)] {
		names = append(names, oddTypes[i])
	}
	for isFull := random.IntN(4) == 0; isFull && len(names) < dems.MaxTicketTypes; {
		names = append(names, fmt.Sprint("Fare ", len(names)))
	}
	return names
}

// drawSales returns lines of NDJSON that sell seats of three events, whose lists of types keep changing. It also reports
// whether a seat ends up with a type that its event no longer lists.
func drawSales(random *rand.Rand) (lines string, hasFormerType bool) {
	events := []struct{ id, details, seats string }{
		{"TORM010331", `"capacity":99`, ""},
		{"TORM020331", `"capacity":99,"categories":{"yard":99}`, `,"category":"yard"`},
		{"TORM030331", `"plan":"TOR:hall"`, ""},
	}
	listed, sold := make([][]string, len(events)), make([][]string, len(events))
	relist := func(i int, details string) {
		listed[i] = drawTypes(random)
		lines += fmt.Sprintf(`{"op":"addEvent","eventType":"seminar","eventID":%q,%s"ticketTypes":%s}`+"\n",
			events[i].id, details, strings.Replace(jsonList(listed[i]), "[]", "null", 1))
	}

	lines = `{"op":"putPlan","planID":"TOR:hall","rows":[{"row":"A","places":"1-99"}]}` + "\n"
	for i, event := range events {
		relist(i, event.details+`,"seatsPerCustomer":99,`)
	}
	lines += `{"op":"bookEvent","customerID":"TORC:0","eventType":"seminar","eventID":"TORM010331","seats":2}` + "\n"

	for order := range 10 {
		var items []string
		for _, i := range random.Perm(len(events))[:1+random.IntN(2)] {
			choices, names := append([]string{""}, listed[i]...), make([]string, 1+random.IntN(4))
			for seat := range names {
				names[seat] = choices[random.IntN(len(choices))]
			}
			sold[i] = append(sold[i], names...)
			items = append(items, fmt.Sprintf(`{"eventType":"seminar","eventID":%q%s,"seats":%d,"ticketTypes":%s}`,
				events[i].id, events[i].seats, len(names), jsonList(names)))
		}
		lines += fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:%d","orderID":"o%d","items":[%s]}`+"\n",
			random.IntN(4), order, strings.Join(items, ","))

		if random.IntN(2) == 0 {
			relist(random.IntN(len(events)), "")
		}
	}

	for i := range events {
		isFormer := func(name string) bool { return name != "" && !slices.Contains(listed[i], name) }
		hasFormerType = hasFormerType || slices.ContainsFunc(sold[i], isFormer)
	}
	return lines, hasFormerType
}

func (b *boxOffice) exported(kind, format string) string {
	b.t.Helper()
	stdout, _ := b.run(cli.ExitDone, "export "+kind+" --format "+format, "")
	return stdout
}

// contents returns the plans, the events and, sorted, the seats of each customer and order.
func (b *boxOffice) contents() string {
	b.t.Helper()
	bookings := slices.Sorted(strings.Lines(b.exported("bookings", "ndjson")))
	return b.exported("events", "ndjson") + strings.Join(bookings, "")
}

func TestRandomStatesSurviveExportAndImport(t *testing.T) {
	t.Parallel()

	withFormerTypes := 0
	for seed := range uint64(testscale.Of(4, 200)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			sales, hasFormerType := drawSales(rand.New(rand.NewPCG(seed, 0)))
			source := newBoxOffice(t)
			source.run(cli.ExitDone, "import -", sales)
			want, plans := source.contents(), source.exported("plans", "ndjson")
			if hasFormerType {
				withFormerTypes++
			}

			ways := map[string][]string{"REST": {source.wholeExport()}}
			for _, format := range []string{"csv", "xlsx", "ndjson"} {
				ways[format] = []string{plans, source.exported("events", format), source.exported("bookings", format)}
			}
			for way, files := range ways {
				target, said := newBoxOffice(t).upgraded(), ""
				for _, file := range files {
					said = target.says(cli.ExitDone, "import -", file)
				}
				if got := target.contents(); got != want {
					t.Errorf("%s gives\n%s\nwant\n%s", way, got, want)
				}
				if strings.Contains(said, "no longer lists") != hasFormerType {
					t.Errorf("%s: former types: %t, but the import says\n%s", way, hasFormerType, said)
				}
			}
		})
	}
	if withFormerTypes == 0 {
		t.Error("no state has a type that its event no longer lists")
	}
}

func TestOnlyOwnFilesMayHaveFormerTypes(t *testing.T) {
	t.Parallel()

	const row = "TORC:ann,TORE040331,seminar,"
	for file, want := range map[string]int{
		"customerID,eventID,eventType,seats,category,orderID,place,ticketType,\n" + row + `2,,a,,"Early, Adult",`: cli.ExitDone,
		"customerID,eventID,eventType,title,seats,category,orderID,ticketType\n" + row + `,2,,a,"Early, Adult"`:   cli.ExitDone,
		"eventType,eventID,date,title,customerID,orderID,category,place,ticket,checkedIn,ticketType\n" +
			"seminar,TORE040331,,,TORC:ann,a,,,1,,Early\nseminar,TORE040331,,,TORC:ann,a,,,2,,Adult": cli.ExitDone,
		"Customer,Event,Type,Order ID,ticketType\n" + row + "a,Early": cli.ExitRefused,
	} {
		b := newBoxOffice(t).upgraded()
		b.run(cli.ExitDone, "event add "+pan+" --capacity 9 --seats-per-customer 9 --ticket-types Adult", "")
		b.run(want, "import -", file)
		if state := b.contents(); !strings.Contains(state, `["Adult"]`) || strings.Contains(state, `["Early","Adult"]`) != (want == cli.ExitDone) {
			t.Errorf("%s\ngives\n%s", file, state)
		}
	}
}
