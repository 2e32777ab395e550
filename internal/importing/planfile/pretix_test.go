package planfile

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"dems"
)

// rowOf writes a row of pretix. Its members begin with the value of row_number. A seat is its number, x, y and category.
func rowOf(members string, seats ...string) string {
	var objects []string
	for _, s := range seats {
		parts := append(strings.SplitN(s, " ", 4), "")
		objects = append(objects, fmt.Sprintf(`{"seat_guid":"g","seat_number":%q,"position":{"x":%s,"y":%s},"category":%q}`,
			parts[0], parts[1], parts[2], parts[3]))
	}
	return `{"row_number":` + members + `,"seats":[` + strings.Join(objects, ",") + "]}"
}

func zoneOf(name string, at point, rows ...string) string {
	return fmt.Sprintf(`{"name":%q,"position":{"x":%v,"y":%v},"areas":[{"shape":"text"}],"rows":[%s]}`, name, at.X, at.Y, strings.Join(rows, ",\n"))
}

func planOf(zones ...string) string {
	return `{"name":"Hall","categories":[],"size":{"width":900,"height":900},"zones":[` + strings.Join(zones, ",") + "]}"
}

func pitOf(rows ...string) string { return planOf(zoneOf("Pit", point{}, rows...)) }

func pretixOf(members string, seats ...string) string { return pitOf(rowOf(members, seats...)) }

// circleOf returns seats around a table.
func circleOf(count int) (seats []string) {
	for i := range count {
		y, x := math.Sincos(2 * math.Pi * float64(i) / float64(count))
		seats = append(seats, fmt.Sprint(i+1, -4*x*float64(count), -4*y*float64(count)))
	}
	return seats
}

func TestPretixPlans(t *testing.T) {
	renamed := pretixOf(`"1/2"`, "1-2 0 0 Front stalls", "A-1 25 0 Front stalls")
	for _, e := range [][2]string{
		{renamed, "Pit/1 2/1.2,A-1 front-stalls"},
		{pretixOf(`"1"`, "1-9 0 0", "1-10 25 0", "1-11 50 0"), "Pit/1/1.9-1.11"},
		{pretixOf(`"A"`, "1 0 0 Süß", "2 25 0 Su\u0308ß"), "Pit/A/1,2 suss"},
		{pretixOf(`"T"`, circleOf(8)...), "Pit/T/1-8"},
		{pretixOf(`"T"`, "1 0 0", "2 60 0", "3 0 25", "4 60 25", "5 0 50", "6 60 50"), "Pit/T/5,3,1 | 2,4,6"},
		{pitOf(rowOf(`"10"`, "1 0 0", "2 90 0"), rowOf(`"9"`, "1 0 30", "2 25 30", "3 50 30"), rowOf(`"8"`)), "Pit/9/3-1; Pit/10/2 | 1"},
		{pitOf(rowOf(`"B"`, "1 0 0"), rowOf(`"AA"`, "1 0 60"), rowOf(`"A"`, "1 0 30")), "Pit/AA/1; Pit/A/1; Pit/B/1"},
		{pitOf(rowOf(`"1","row_label":"Left %s"`, "1 0 0"), rowOf(`"1","row_label":null`, "1 90 0")), "--front top; Pit/1/1; Pit/Left 1/1"},
		{pretixOf(`"A"`, "1 0 0 a", "2 25 0"), "--category standard; Pit/A/1 a; Pit/A/2 standard"},
		{pretixOf(`"A","uuid":"`+strings.Repeat("a", 2<<20)+`"`, "1 0 0"), "Pit/A/1"},
	} {
		expectHall(t, e[0], e[1])
	}

	for _, e := range [][2]string{
		{renamed, `the seat "1-2" is called 1.2`},
		{pretixOf(`"A"`, "1-1 0 0", "1-2 25 0", "1-3 50 0", "1-4 75 0"), "the names of 4 seats"},
		{pitOf(rowOf(`"A"`, "1 0 0"), rowOf(`"A"`, "1 90 0")), "Pit/A/1 occurs twice, in line 1 and in line 2"},
		{pretixOf(`"A"`, "1 0 0", "2 0 0"), "Pit/A/2 lies on top of Pit/A/1"},
		{pretixOf(`"A","number_of_seats":2`, "1 0 0"), "its number_of_seats is 2"},
		{pretixOf(`"A"`, " 0 0"), "lacks its seat_number"},
		{pretixOf(`"A"`, `1 "left" 0`), `"x" has a value of the wrong kind`},
		{pitOf(rowOf(`"A/B"`, "1 0 0"), rowOf(`"A,B"`, "2 0 30")), "would both be called"},
		{pitOf(`{"seats":[` + strings.Repeat("null,", dems.MaxPlaces+1)), "a seating plan can have at most 100000"},
		{pretixOf(`"A"`, "1 null 0"), "or its position"},
		{pretixOf(`"A","position":{"x":null,"y":0}`, "1 0 0"), `"x" has a value of the wrong kind`},
		{pitOf(rowOf(`"A"`, "1 0 0"), rowOf(`"a."`, "2 25 0")), `"A" and "a." are two rows`},
		{pitOf(), "no rows with seats"},
	} {
		expectWords(t, e[0], e[1])
	}
}

func TestLabelsOfPretixRows(t *testing.T) {
	labelled := func(labels ...string) string {
		var rows []string
		for i, label := range labels {
			rows = append(rows, rowOf(fmt.Sprintf(`"%d","row_label":%q,"position":{"y":%d}`, i+1, label, 30*i), "1 0 0", "2 25 0"))
		}
		return pitOf(rows...)
	}

	for _, e := range [][3]string{
		{labelled("Row %s", "Royal Box"), "Pit/1/1,2; Pit/Royal Box/1,2", `the row "2" is called Royal Box`},
		{labelled("Reihe 1", "Box 2"), "Pit/1/1,2; Pit/Box 2/1,2"},
		{labelled("Table %s", "Table %s"), "Pit/1/1,2; Pit/2/1,2", `"Table %s" of Pit/1 and 1 more`},
		{labelled("Choir", "Choir"), "Pit/1/1,2; Pit/2/1,2", `"Choir" of Pit/1 and 1 more`},
		{labelled("2", ""), "Pit/1/1,2; Pit/2/1,2", `"2" of Pit/1`},
		{labelled("2", "3", "4"), "Pit/2/1,2; Pit/3/1,2; Pit/4/1,2"},
		{labelled("2", "3", ""), "Pit/1/1,2; Pit/2/1,2; Pit/3/1,2", `"2" of Pit/1 and 1 more`},
	} {
		expectHall(t, e[0], e[1])
		expectWords(t, e[0], e[2])
	}

	sides := planOf(
		zoneOf("Pit", point{}, rowOf(`"1","row_label":"Left"`, "1 0 0"), rowOf(`"2","row_label":"Left"`, "2 0 30")),
		zoneOf("Pit", point{90, 0}, rowOf(`"1"`, "3 0 0"), rowOf(`"2"`, "4 0 30")))
	expectHall(t, sides, "Pit/1/3; Pit/2/4; Pit/Left 1/1; Pit/Left 2/2", "front=top")
}

func TestPretixPlanLosesNothingInSilence(t *testing.T) {
	rows := []string{rowOf(`"A"`, "1 0 0 VIP", "2 25 0 VIP"), rowOf(`"B","seat_label":"Seat %s"`, "1 0 25 VIP", "2 25 25 VIP")}
	zonesAt := func(at point) string { return planOf(zoneOf("Pit", point{}, rows...), zoneOf("Circle", at, rows...)) }
	plain := zonesAt(point{0, 50})
	with := func(old, text string) string { return strings.Replace(plain, old, text, 1) }

	for _, e := range [][2]string{
		{zonesAt(point{}), "warning: seats overlap (4 of 8 are hidden by others, such as Pit/A/1 under Circle/A/1)"},
		{zonesAt(point{12, 37}), "warning: seats overlap (2 of 8"},
		{with(`"x":0,"y":25`, `"x":3,"y":4`), "warning: seats overlap (1 of 8"},
		{with("Seat %s", "Stool %s"), `seat labels, in favour of the numbers: "Stool %s" in Pit/B`},
		{with(`"seat_guid"`, `"start_direction":">","seat_guid"`), "from which rows are filled: Pit/A/1"},
		{with(`"seat_guid"`, `"radius":20,"seat_guid"`), "the sizes of seats: Pit/A/1"},
		{with(`[]`, `[{"name":"Standing"}]`), `standing areas: "Standing"`},
		{with(`[]`, `[{"name":"VIP"},{"name":"vip"}]`), `"VIP" beside "vip"`},
		{with(`[]`, `[{"name":"VIP","color":"gold"}]`), `#rrggbb: "gold"`},
		{withAreas(plain, `{"shape":"star","position":{"x":4,"y":-50}}`), "without a size: the one at x 4, y -50"},
		{withAreas(plain, `{"shape":"text","text":{"text":"`+strings.Repeat("a", 201)+`"}}`), "beyond the first 200 characters"},
	} {
		expectWords(t, e[0], e[1], "front=top")
	}

	reading, err := readFile(with(`"seat_guid"`, `"radius":10,"start_direction":null,"seat_guid"`), "front=top")
	if err != nil || len(reading.Notes) > 0 {
		t.Errorf("a plain hall gives %+v, %v", reading, err)
	}
}

// BenchmarkPretix has the worst shape: all places in one curved row.
func BenchmarkPretix(b *testing.B) {
	for _, places := range []int{dems.MaxPlaces / 10, dems.MaxPlaces} {
		b.Run(fmt.Sprint(places), func(b *testing.B) {
			file := pretixOf(`"A"`, circleOf(places)...)
			b.ReportAllocs()
			for b.Loop() {
				if advice, err := advised(file); err != nil || advice.Forecast.Layout.Len() != places {
					b.Fatal(err)
				}
			}
		})
	}
}
