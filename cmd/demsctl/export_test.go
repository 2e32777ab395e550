package main

import (
	"strings"
	"testing"
)

// The tables of a city with awkward texts, as export writes them.
const (
	awkwardEvents = eventHeader +
		"TORM040331,seminar,3,'=1+1,''x,\"one\ntwo\r\nthree\"," +
		"09:00,00:00,2031-01-01T05:00:00Z,2031-03-04T14:00:00.5Z,60\n" +
		"TORA040331,conference,1000000,<script>,\"Café \"\"Zoë\"\"; 東京\",_x0041_,,,,,\n" +
		"TORE040331,tradeshow,1,007,\" 1 \",'-,,,,,\n"
	awkwardBookings = "customerID,eventID,eventType\n" +
		"TORC0009,TORM040331,seminar\nMTLC0001,TORM040331,seminar\nTORC0002,TORM040331,seminar\n" +
		"OTWC0001,TORE040331,tradeshow\n"
)

func TestExportIsImportedWithoutLoss(t *testing.T) {
	t.Parallel()
	b := newRealBoxOffice(t)
	b.expect(exitDone, "import -", awkwardEvents, "Imported: 3 created.\n")
	b.expect(exitDone, "import -", awkwardBookings, "Imported: 4 booked.\n")

	for _, format := range []string{"csv", "csv --bom", "xlsx", "ndjson"} {
		events, _ := b.run(exitDone, "export events --format "+format, "")
		bookings, _ := b.run(exitDone, "export bookings --format "+format, "")
		for _, event := range []string{"seminar/TORM040331", "conference/TORA040331", "tradeshow/TORE040331"} {
			b.run(exitDone, "event remove --bookings cancel "+event, "")
		}

		b.expect(exitDone, "import -", events, "Imported: 3 created.\n")
		b.expect(exitDone, "import -", bookings, "Imported: 4 booked.\n")
		b.expect(exitDone, "export events", "", awkwardEvents)
		b.expect(exitDone, "export bookings", "", awkwardBookings)
	}
	b.expect(exitDone, "import -", awkwardEvents, "Imported: 3 unchanged.\n")
}

func TestExportShowsWhatTheCallerMaySee(t *testing.T) {
	t.Parallel()
	const toronto, montreal = "TORM040331,seminar,3,,,,,,,,\n", "MTLM050331,seminar,4,,,,,,,,\n"

	for level, b := range []*boxOffice{newBoxOffice(t), newRealBoxOffice(t)} {
		t.Logf("level %d", level+1)
		b.run(exitDone, "import -", eventHeader+toronto)
		b.as("MTLM0001").run(exitDone, "import -", eventHeader+montreal)
		operator := b.as("")

		all, _ := operator.run(exitDone, "export events", "")
		if !strings.Contains(all, toronto) || !strings.Contains(all, montreal) {
			t.Errorf("an operator gets\n%s", all)
		}
		if level == 0 {
			operator.expect(exitRefused, "export bookings", "", "")
		} else {
			operator.expect(exitDone, "export events MTLM050331 seminar", "", eventHeader+montreal)
			operator.expect(exitRefused, "export events conference/MTLM050331 --bom", "", "")
		}

		b.expect(exitDone, "export events", "", eventHeader+toronto)
		b.expect(exitRefused, "export bookings seminar/MTLM050331", "", "")
		b.expect(exitRefused, "export bookings seminar/TORM050331", "", "")
		b.expect(exitUsage, "export events --format ods", "", "")
	}
}
