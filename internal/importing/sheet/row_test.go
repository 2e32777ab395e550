package sheet

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// expectRows reads tables with ownOptions, and compares the rows without the notes.
func expectRows(t *testing.T, tables map[string]string, flags ...string) {
	t.Helper()

	for text, want := range tables {
		got, _, _ := strings.Cut(reading([]byte(text), "", ownOptions(flags...)), "\nnote: ")
		expect(t, text, got, want)
	}
}

func TestHeadingsOfUsualExports(t *testing.T) {
	const jazz = "|Jazz|Hall|Live|19:00|20:30"

	expectRows(t, map[string]string{
		// Google and Outlook
		"Subject,Start Date,Start Time,End Date,End Time,All Day Event,Description,Location,Private\n" +
			"Jazz,03/14/2031,7:00 PM,03/14/2031,8:30 PM,False,Live,Hall,False": "seminar/TORE140331" + jazz,
		"Subject,Start Date,Start Time,End Date,End Time,All day event,Reminder Date,Required Attendees\n" +
			"Fair,3/14/2031,12:00:00 AM,3/15/2031,12:00:00 AM,True,3/13/2031,Zoë\n" +
			"Fair,3/16/2031,12:00:00 AM,3/18/2031,12:00:00 AM,True,3/13/2031,": "seminar/TORM140331|Fair\n" +
			"seminar/TORM160331|Fair|2031-03-17",
		"Betreff;Beginnt am;Beginnt um;Endet am;Endet um;Ganztägiges Ereignis;Beschreibung;Ort\n" +
			"Jazz;14.3.2031;19:00:00;14.3.2031;20:30:00;Aus;Live;Hall": "seminar/TORE140331" + jazz,
		// Sched
		"event_key,active,name,event_start,event_end,event_type,description,venue,subject,id\n" +
			"243,Y,Jazz,2031-03-14 19:00:00,2031-03-14 20:30:00,Plays,Live,Hall,Music,0ab\n" +
			"244,N,Old,2031-03-14 19:00:00,2031-03-14 20:30:00,Plays,,,,0ac\n" +
			"245,Y,Late,2031-03-14 TBA,2031-03-14 TBA,Plays,,,,0ad": "play/TOR:243" + jazz + "|2031-03-14\n" +
			"play/TOR:245|Late|2031-03-14",
		// Sessionize
		"Session Id,Title,Description,Owner Email,Session format,Status,Room,Scheduled At,Scheduled Duration\n" +
			"7,Jazz,Live,a@example.org,Play,Accepted,Hall,14 Mar 2031 07:00 PM,90": "play/TOR:7" + jazz + "|2031-03-14",
		// pretalx
		"ID,Proposal title,Proposal state,Session type,Abstract,Duration,Room,Start,Start (date),Start (time),End\n" +
			"AB3,Jazz,confirmed,Play,Live,90,Hall,2031-03-14T19:00:00-04:00,2031-03-14,19:00:00,2031-03-14T20:30:00-04:00\n" +
			"AB4,Pop,withdrawn,Play,,30,,,,,": "play/TORE140331" + jazz,
		// Eventbrite
		"Event name,Event ID,Event start date,Event start time,Event timezone,Event location,Event status\n" +
			"Jazz,7120743,2031-03-14,19:00:00,America/Toronto,Hall,Live": "seminar/TOR:7120743|Jazz|Hall|19:00|2031-03-14",

		"Titre;Date de début;Horaires;Lieu\nJazz;14 mars 2031;10h - 13h;Hall": "seminar/TORM140331|Jazz|Hall|10:00|13:00",
		"Event,Day,Month,Year,Time\nJazz night,4,3,2031,7pm":                  "seminar/TORE040331|Jazz night|19:00",
		"Day,Datum,Slot,Event\nFri,14.3.2031,19:00-20:30,Jazz":                "seminar/TORE140331|Jazz|19:00|20:30",
	})
}

func TestColumnsAreMapped(t *testing.T) {
	expectRows(t, map[string]string{
		"Artists,seats,date,time,name\nJazz,lots,2031-03-04,9:00,Zoë": "seminar/TORM040331|Jazz|09:00",
		"date,time\n2031-03-04,9:00":                                  `error: there is no column "artists"; row 1 has "date", "time"`,
	}, "column=artists=title", "column=seats=ignore")

	expectRows(t, map[string]string{
		"_id,id,date\n1,A7,2031-03-04": "seminar/TOR:a7|2031-03-04",
	}, "column=id=eventID")

	expectRows(t, map[string]string{
		"event,room,location\nTORM040331,None,Hall": "seminar/TORM040331|Hall",
		"event,room,location\nTORM040331,2,Hall":    `error: one has "2", the other "Hall"; leave one out with --column`,
		"event,title,title\nTORM040331,a,b":         "error: fix: --column 'C=ignore'",
		"Dia do evento;Peça\n2031-03-04;Hamlet":     "error: fix: --column 'Dia do evento=date'",

		"Event,Attendee ID,Name\nTORM040331,17,Zoë":       "error: the column customerID is missing",
		"Event,Who,Name\nTORM040331,MTLC0001,Zoë":         "error: fix: --column 'Who=customerID'",
		"date,time,title,guest\n2031-03-04,9:00,Talk,Zoë": "seminar/TORM040331|Talk|09:00",
	})
}

func TestSuggestions(t *testing.T) {
	for text, want := range map[string]string{
		"Link,Artists,date,time\nhttps://example.org,Jazz,2031-03-04,9:00":      "[Artists=title]",
		"title,date,time,library,location\nJazz,2031-03-04,9:00,Annex,None":     "[library=venue]",
		"Date,Time,Venue,State\n2031-03-04,9:00,Arena,NC":                       "[]",
		"Date,Time,Promoter name\n2031-03-04,9:00,Mill Music":                   "[]",
		"Date,Time,Sport,State name\n2031-03-04,9:00,Golf,Ohio":                 "[]",
		"Date,Time,Room,Hall name\n2031-03-04,9:00,Attic,Old Mill":              "[]",
		"event,seats,remark\nTORM040331,3,ask Zoë":                              "[]",
		"title,date,time,LastUpdated,Price\nJazz,2031-03-04,9:00,2030-01-01,£5": "[]",
	} {
		file, err := Open(t.Context(), strings.NewReader(text), "", "")
		if err != nil {
			t.Fatal(err)
		}
		reading, err := file.Read(ownOptions())
		if err != nil {
			t.Fatal(err)
		}

		var values []string
		for _, flag := range reading.Suggestions {
			values = append(values, flag.Value)
		}
		expect(t, text, fmt.Sprint(values), want)
		file.Close()
	}
}

func TestStartsAndEnds(t *testing.T) {
	const morning, evening = "seminar/TORM040331", "seminar/TORE040331"

	expectRows(t, map[string]string{
		"start,end\n2031-03-04 9:00,2031-03-05 17:00":    morning + "|09:00|17:00|2031-03-05",
		"date,time,End Date\n2031-03-04,9:00,2031-03-05": morning + "|09:00|2031-03-05",
		"date,title\n4-6 March 2031,Fair":                morning + "|Fair|2031-03-06",
		"date,time,duration\n2031-03-04,22:00,3 hours":   evening + "|22:00|01:00",
		"date,time,Duration (h)\n2031-03-04,9:00,26":     morning + "|09:00|11:00|2031-03-05",
		"date,time,end time\n2031-03-04,0930,1700":       morning + "|09:30|17:00",
		"title,start,end\nFair,2031-03-04,2031-03-06\nJazz,2031-03-04 19:00,2031-03-04 20:00\nRun,2031-03-05,2031-03-05": morning +
			"|Fair|2031-03-06\n" + evening + "|Jazz|19:00|20:00\nseminar/TORM050331|Run",
		"date,time\n2031-03-04,All Day":                             morning,
		"date,time,title,venue\n2031-03-04,TBA,Jazz,NULL":           morning + "|Jazz",
		"date,slot,time\n2031-03-04,evening,7:30":                   evening + "|19:30",
		"date,slot,time,end\n2031-03-04,evening,07:30,9:00":         evening + "|19:30|21:00",
		"date,time,end time\n2031-03-04,19:30:00,21:30:00":          evening + "|19:30|21:30",
		"date,time,end time\n2031-03-04,19:30:15,21:30:45":          evening + "|19:30|21:30",
		"date,time,end time\n2031-03-04,7:30 PM,9:30":               evening + "|19:30|21:30",
		"date,time,end time\n2031-03-04,21:00,1:00":                 evening + "|21:00|01:00",
		"start\n2031-03-05T00:30:00Z":                               evening + "|19:30",
		"start_utc,end_utc\n2031-07-05 00:00,2031-07-05 01:00":      "seminar/TORE040731|20:00|21:00",
		"date\n2031-03-05T00:00:00Z\n2031-03-05T14:00:00Z":          evening + "|19:00\nseminar/TORM050331|09:00",
		"event,opens,closes\nTORM040331,2031-01-01,2031-03-04 9:00": morning + "|2031-01-01T05:00:00Z|2031-03-04T14:00:00Z",

		"date,time,end time\n2031-03-04,19:30,9:30":                    "error: in the evening or on the next morning",
		"date,time,End Date\n2031-03-04,9:00,2031-03-03":               "error: ends before it begins",
		"start,end\n2031-03-04 17:00,2031-03-04 09:00":                 "error: ends before it begins",
		"event,opens\nTORM040331,2031-03-09 02:30":                     "error: skip this time",
		"event,opens\nTORM040331,2030-11-03 01:30":                     "error: show this time twice",
		"start,city\n2031-03-04T19:00:00Z,MTL":                         "error: MTL has no time zone",
		"date,time\nTue 4 March,9:00":                                  "error: fix: --year 2031",
		"date,time\n03/04/2031,9:00\n03/05/2031,9:00\n03/06/2031,9:00": "error: fix: --date-order mdy",
	})

	expectRows(t, map[string]string{
		"date,time\n4.3.,9:00\n13.03,9:00":           morning + "|09:00\nseminar/TORM130331|09:00",
		"date,end date,title\n30 Dec,2 Jan,New Year": "seminar/TORM301231|New Year|2032-01-02",
	}, "year=2031")
}

func TestRowsThatAreNotWanted(t *testing.T) {
	const booking = "seminar/TORM040331|MTLC0001"

	expectRows(t, map[string]string{
		"event,customer,Status\nTORM040331,MTLC0002,Cancelled\nTORM040331,MTLC0001,paid": booking,
		"event,customer,Seats\nTORM040331,MTLC0001,1":                                    booking,
		"event,customer,State\nTORM040331,MTLC0001,NY":                                   booking,
		"event,Cancelled\nnonsense!,1\nTORM040331,0":                                     "seminar/TORM040331",
		"event,Statut\nTORE040331,Annulé\nTORM040331,Complet":                            "seminar/TORM040331",

		"event,customer,Seats\nTORM040331,MTLC0001,0":           `error: column Seats, value "0": enter a whole number from 1 to 100`,
		"event,customer,Status\nTORM040331,MTLC0001,waitlisted": "error: whether this status wants a seat",
		"event,status\nTORM040331,maybe":                        "error: whether this status wants an event",
	})
}

func TestIDsAndTypes(t *testing.T) {
	expectRows(t, map[string]string{
		"event,customer\nplay/tor:Hamlet,243\n243,auth0|Ab\n243,mtlc:Ab": "play/TOR:hamlet|TORC:243\n" +
			"seminar/TOR:243|TORC:auth0|Ab\nseminar/TOR:243|MTLC:Ab",
		"event,customer\n243.0,48213.0": "seminar/TOR:243|TORC:48213",
		"eventID,city\n243,Ottawa":      "seminar/OTW:243",

		"event\nTORM310231":                "error: a valid date",
		"event\nTORM04031":                 "error: a valid date",
		"event,customer\n243,MTLC001":      "error: enter a customer ID",
		"event,customer\n243,TORM:alice":   "error: enter a customer ID",
		"event,type\nTORM040331,Jazz club": "error: fix: --add-types",
	})

	expectRows(t, map[string]string{
		"event,type\n1,Children's théâtre\n2,Gigs\n3,gig": "childrenstheatre/TOR:1\ngig/TOR:2\ngig/TOR:3",
		"event,type\n1,東京":                                "error: 2 to 32 letters and digits",
	}, "add-types")

}

func TestTexts(t *testing.T) {
	long := strings.Repeat("é", 300)

	expectRows(t, map[string]string{
		"event,title\nTORM040331,Zoë\u0092s":                "seminar/TORM040331|Zoë’s",
		"event,description\nTORM040331," + long + "\u0081!": "error: character 301 is U+0081, after \"éééé",
		"event,title\nTORM040331," + long:                   "error: but this has 300; --shorten makes it fit",
		"event,seats\nTORM040331,0":                         "error: fix: --capacity",

		`{"op":"addEvent","eventID":"TORM040331","eventType":"seminar","description":"` + long + `\u0092"}`: "error: " +
			"character 301 is U+0092",
	})

	expectRows(t, map[string]string{
		"event,title,seats\nTORM040331," + long + ",0": "seminar/TORM040331|" + long[:2*199] + "…",
		"event,title,seats\nTORM040331,\"a\nb\",2":     "seminar/TORM040331|2|a b",
	}, "shorten", "capacity=5")
}

func TestEveryBadCellOfARowIsNamed(t *testing.T) {
	got := reading([]byte("date,time,seats,type,opens\nsoon,late,lots,?!,never"), "", ownOptions())

	for _, column := range []string{"date", "time", "seats", "type", "opens"} {
		expect(t, column, got, "error: row 2, column "+column+", value")
	}
}

func TestCellsBeyondTheHeader(t *testing.T) {
	const table = "event,title\nTORM040331,a,x\nTORM050331,b,x\nTORM060331,c,x\n"

	expectRows(t, map[string]string{table: "error: fix: --column 'C=ignore'"})
	expectRows(t, map[string]string{
		table:                            "seminar/TORM040331|a\nseminar/TORM050331|b\nseminar/TORM060331|c",
		table + "TORM070331,Jazz, Blues": `error: row 5, column C, value "Blues"`,
	}, "column=C=ignore")
}

func TestRejectedRowsCanBeImported(t *testing.T) {
	const table = "event;seats;title\nTORM040331;3;a\nTORM050331;1.200;'=1\nTORM060331\n"

	for _, format := range []Format{CSV, XLSX} {
		file, err := Open(t.Context(), strings.NewReader(table), "", "")
		if err != nil {
			t.Fatal(err)
		}

		var rejects bytes.Buffer
		if err := file.WriteRejects(&rejects, format, map[int]string{1: "a; cause", 2: "another"}); err != nil {
			t.Fatal(err)
		}
		file.Close()

		want := "seminar/TORM050331|1200|=1\nseminar/TORM060331"
		if format == XLSX {
			want = `error: value "1.200"`
		} else {
			expect(t, "text", rejects.String(),
				"\ufeffevent;seats;title;importProblem\nTORM050331;1.200;'=1;\"a; cause\"\nTORM060331;;;another\n")
		}
		expect(t, string(format), reading(rejects.Bytes(), "", ownOptions()), want)
	}
}

func TestHintForAnUnknownHeadingGuessesNoMeaning(t *testing.T) {
	const hint = `Wo has "Hall"; to read such a column, say what it contains with ` +
		`--column HEADING=MEANING; if it is not needed, --column 'Wo=ignore' hides this note`

	for _, table := range []string{"eventID,Wo\nTORM040331,Hall", "eventID,customerID,Wo\nTORM040331,TORC0001,Hall"} {
		_, notes, err := commandsOf([]byte(table), "file", "", ownOptions())
		if err != nil || !slices.Contains(notes, hint) {
			t.Errorf("%q: got %q, %v", table, notes, err)
		}
	}

	expectRows(t, map[string]string{"eventID,Wo\nTORM040331,Hall": "seminar/TORM040331|Hall"}, "column=Wo=title")
}
