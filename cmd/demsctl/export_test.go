package main

import (
	"strings"
	"testing"

	"dems/cmd/internal/cli"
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
	b.expect(cli.ExitDone, "import -", awkwardEvents, "Imported: 3 created.\n")
	b.expect(cli.ExitDone, "import -", awkwardBookings, "Imported: 4 booked.\n")

	for _, format := range []string{"csv", "csv --bom", "xlsx", "ndjson"} {
		events, _ := b.run(cli.ExitDone, "export events --format "+format, "")
		bookings, _ := b.run(cli.ExitDone, "export bookings --format "+format, "")
		for _, event := range []string{"seminar/TORM040331", "conference/TORA040331", "tradeshow/TORE040331"} {
			b.run(cli.ExitDone, "event remove --bookings cancel "+event, "")
		}

		b.expect(cli.ExitDone, "import -", events, "Imported: 3 created.\n")
		b.expect(cli.ExitDone, "import -", bookings, "Imported: 4 booked.\n")
		b.expect(cli.ExitDone, "export events", "", awkwardEvents)
		b.expect(cli.ExitDone, "export bookings", "", awkwardBookings)
	}
	b.expect(cli.ExitDone, "import -", awkwardEvents, "Imported: 3 unchanged.\n")
}

func TestExportShowsWhatTheCallerMaySee(t *testing.T) {
	t.Parallel()
	const toronto, montreal = "TORM040331,seminar,3,,,,,,,,\n", "MTLM050331,seminar,4,,,,,,,,\n"

	b := newRealBoxOffice(t)
	b.run(cli.ExitDone, "import -", eventHeader+toronto)
	b.as("MTLM0001").run(cli.ExitDone, "import -", eventHeader+montreal)
	operator := b.as("")

	all, _ := operator.run(cli.ExitDone, "export events", "")
	if !strings.Contains(all, toronto) || !strings.Contains(all, montreal) {
		t.Errorf("an operator gets\n%s", all)
	}
	operator.expect(cli.ExitDone, "export events MTLM050331 seminar", "", eventHeader+montreal)
	operator.expect(cli.ExitRefused, "export events conference/MTLM050331 --bom", "", "")

	b.expect(cli.ExitDone, "export events", "", eventHeader+toronto)
	b.expect(cli.ExitRefused, "export bookings seminar/MTLM050331", "", "")
	b.expect(cli.ExitRefused, "export bookings seminar/TORM050331", "", "")
	b.expect(cli.ExitUsage, "export events --format ods", "", "")
}
