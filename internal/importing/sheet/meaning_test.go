package sheet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems"
)

// example is a table with flags, and what becomes of it: see meaningOf.
type example struct{ table, flags, want string }

// meaningOf returns for each row what it asks for, "skipped", or "?" and the flag that would settle it. For a header
// with problems it returns their flags. The flags have | between them.
func meaningOf(t rapid.TB, table, flags string) (rows []string) {
	options := ownOptions(strings.FieldsFunc(flags, func(r rune) bool { return r == '|' })...)
	file, err := options.Open(context.Background(), strings.NewReader(table), "", "")
	if err != nil {
		return []string{"error: " + err.Error()}
	}
	defer file.Close()

	reading, err := file.Read(options)
	if err != nil {
		return []string{"error: " + err.Error()}
	}
	for _, problem := range reading.Problems {
		rows = append(rows, "header"+askedAbout(problem))
	}
	if rows != nil {
		return rows
	}

	for row, err := range reading.Rows() {
		if err != nil {
			t.Fatal(err)
		}

		c, d := &row.Command, &row.Details
		text := fmt.Sprint(d.Date, " ", d.StartTime, " ", d.EndDate, " ", d.EndTime, " ", d.Title)
		switch {
		case len(row.Problems) > 0:
			text = askedAbout(row.Problems[0])
		case row.Cancelled:
			text = "skipped"
		case c.Op == dems.BookEvent:
			text = fmt.Sprint(c.Customer, " ", c.Count(), " ", c.OrderID, " ", c.Category)
		}
		rows = append(rows, oneLine(text))
	}
	return rows
}

func askedAbout(problem *Problem) string {
	if problem.Fix == nil {
		return "?"
	}
	return "?" + problem.Fix.String()
}

func expectMeanings(t *testing.T, examples []example) {
	t.Helper()

	for _, e := range examples {
		expect(t, e.table+" with "+e.flags, strings.Join(meaningOf(t, e.table, e.flags), "; "), e.want)
	}
}

func TestYearsFitTheFileAndTheFlags(t *testing.T) {
	const films = "Title,Year,Date,Time\nA,2029,4 March,19:00\nB,2028,5 March,19:00"
	const winter = "Title,Date,Time\nA,20 December,19:00\nB,5 January,19:00"

	expectMeanings(t, []example{
		{films, "year=2031", "2031-03-04 19:00 A; 2031-03-05 19:00 B"},
		{films, "", "?--year 2030; ?--year 2030"},
		{films, "column=Year=year", "2029-03-04 19:00 A; 2028-03-05 19:00 B"},
		{"Title,Year,Date,Time\nA,2003,4 March,19:00", "", "?--year 2030"},
		{"Title,Year,Date,Time\nA,2031,20 Dec,19:00\nB,2032,5 Jan,19:00", "", "2031-12-20 19:00 A; 2032-01-05 19:00 B"},

		{winter, "year=2031", "2031-12-20 19:00 A; ?--two-years"},
		{winter, "year=2031|two-years", "2031-12-20 19:00 A; 2032-01-05 19:00 B"},
		{winter, "set=year=2031", "2031-12-20 19:00 A; 2031-01-05 19:00 B"},
		{winter + "\nC,21 December,19:00", "year=2031|two-years", "2031-12-20 19:00 A; 2032-01-05 19:00 B; 2031-12-21 19:00 C"},
		{"Title,Date\nA,Sat 20 Dec\nB,Sun 5 Jan", "year=2031", "2031-12-20 A; 2031-01-05 B"},
		{"Title,Date\nA,1 Sep\nB,1 Dec\nC,1 Jan\nD,1 May\nE,1 Oct", "year=2031|two-years",
			"2031-09-01 A; 2031-12-01 B; 2032-01-01 C; 2032-05-01 D; 2032-10-01 E"},
		{"Title,Date\nA,1 Mar\nB,1 Apr\nC,1 May\nD,1 Feb", "year=2031", "2031-03-01 A; 2031-04-01 B; 2031-05-01 C; 2031-02-01 D"},
		{"Title,Date\nA,5 Jan\nB,20 Dec", "year=2031", "2031-01-05 A; 2031-12-20 B"},
		{"Title,Date\nA,\"March 14, 15\"\nB,14/15 March", "year=2031", "?; ?"},
	})
}

func TestHalvesOfTheDayFitTheirColumn(t *testing.T) {
	const cinema, day = "Time,Title\n2:30,A\n7:30,B\n9:00 PM,C", "set=date=2031-03-04"

	expectMeanings(t, []example{
		{cinema, day, "?--earliest 12; ?--earliest 12; 2031-03-04 21:00 C"},
		{cinema, day + "|earliest=12", "2031-03-04 14:30 A; 2031-03-04 19:30 B; 2031-03-04 21:00 C"},
		{cinema, "", "header?--set 'date=YYYY-MM-DD'"},
		{"Godzina;Tytuł\n19:00;A", "", "header?--set 'date=YYYY-MM-DD'"},
		{"Day,Time,Title\nFri,19:00,A\nSat,19:00,B", day, "header?--only 'Day=Fri'"},
		{"Week,Time,Title\n1,19:00,A\n2,19:00,B", day, "header?--only 'Week=1'"},
		{"Time,Title\n08:00,A\n19:00,B\n9pm,C", day, "2031-03-04 08:00 A; 2031-03-04 19:00 B; 2031-03-04 21:00 C"},
		{"Time,Title\n8:30,A\n9:00 PM,B", day, "?--earliest 12; 2031-03-04 21:00 B"},
		{"Time,Title\n9:00,A\n1:30,B", day, "2031-03-04 09:00 A; ?--earliest 9"},
		{"Time,Title\n2:30,A\n19:00,B", day, "2031-03-04 02:30 A; 2031-03-04 19:00 B"},
		{"Time,Title\n2:30 - 4:00,A", day + "|earliest=9", "2031-03-04 14:30 16:00 A"},
	})
}

func TestNoPartOfACellIsDropped(t *testing.T) {
	const pacific = "Date,Time,Title\n2031-03-04,7pm PST,A\n2031-03-04,7pm EST,B"

	expectMeanings(t, []example{
		{pacific, "", "?--zones keep; 2031-03-04 19:00 B"},
		{pacific, "zones=keep", "2031-03-04 19:00 A; 2031-03-04 19:00 B"},
		{pacific, "zones=convert", "2031-03-04 22:00 A; 2031-03-04 19:00 B"},
		{"Start,Title\n2031-03-04T19:00:00-05:00,A\n2031-03-04T19:00:00+01:00,B", "", "2031-03-04 19:00 A; ?--zones keep"},
		{"Start,Title\n2031-03-04 22:00 - 04:00,A", "", "2031-03-04 22:00 04:00 A"},
		{"Start,Title\n4 March 2031 22:00-04:00,A\n2031-03-04 22:00-04:00,B", "", "2031-03-04 22:00 04:00 A; ?"},
		{"Date,Time,End,Title\n2031-03-04,19:00-21:00,22:00,A", "", "?"},
		{"Date,End date,Title\n2031-03-04,5-6 March 2031,A", "", "?"},
		{"Date,Title\n20-22/10/2031,A\n3-5/10/2031,B\n4-6 March 2031 19:00,C", "", "2031-10-20 2031-10-22 A; 2031-10-03 2031-10-05 B; ?"},
		{"Date,Title\n10-12/10,A", "year=2031", "2031-10-10 2031-10-12 A"},
		{"Date,Title\n2031-03-04,\xd2Hamlet\xd3 at Zo\x91\xd5s", "encoding=macintosh", "2031-03-04 “Hamlet” at Zoë’s"},
		{"Date,Title\n2031-03-04,Jazz \xd0 live", "", "error: --encoding macintosh"},
	})
}

func TestOneCellCostsOnlyItsRow(t *testing.T) {
	const header, good = "Date,Title,Description\n", "2031-03-05,B,\n2031-03-06,\"C, D\",\n"
	const rest = "?; 2031-03-05 B; 2031-03-06 C, D"

	expectMeanings(t, []example{
		{header + "2031-03-04,\"A,\n" + good, "", rest},
		{header + "2031-03-04,\"A \"B\" C\",\n" + good, "", rest},
		{header + "2031-03-04,A,\"a\n2031-03-05,B,\n2031-03-06,C,", "", "?; 2031-03-05 B; 2031-03-06 C"},
		{header + "2031-03-04,A,\"a\n2031-03-05,B,\n2031-03-06,C,12\"\n", "", "?; 2031-03-05 B; 2031-03-06 C"},
		{header + "2031-03-04,A,\"a\nb, c, d\"\n", "", "2031-03-04 A"},
		{header + good + IncompleteLine, "", "error: the export was cut off"},
		{"{\n \"events\": [\n  {\"title\": \"A\"}\n ]\n}", "", "error: the file is a JSON document"},
		{`{"events": [{"title": "A"}]}`, "", "error: the file is a JSON document"},
		{"- title: A\n  date: 2031-03-04\n", "", "error: the file is YAML"},
		{"Name,Tickets\nAnn,2\nTotal,2", "set=event=seminar/TOR:a|column=Name=customerID", "TORC:Ann 2; ?"},
	})
}

func TestOnlyThoseWhoComeGetSeats(t *testing.T) {
	const event, statuses = "set=event=seminar/TOR:a", "customer,Status\n1,Paid\n2,Paid - refunded\n3,Refunded\n4,Pending"

	expectMeanings(t, []example{
		{statuses, event, "TORC:1 1; ?--only 'Status=Paid'; skipped; ?--only 'Status=Paid'"},
		{statuses, event + "|only=status=paid, pending", "TORC:1 1; skipped; skipped; TORC:4 1"},
		{statuses, event + "|only=Status=Payed", "header?"},
		{statuses, event + "|only=State=Paid", `error: there is no column "State"`},
		{"customer,RSVP,How many tickets?\n1,Yes,3\n2,No,1\n3,,1", event, "TORC:1 3; skipped; ?--only 'RSVP=Yes'"},
		{"customer,Order Status,Attendee Status\n1,Completed,Transferred\n2,Completed,Attending", event,
			"?--only 'Attendee Status=Attending'; TORC:2 1"},
		{"customer,event,Kommt?\n1,a,ja\n2,a,nein", "", "header?--column 'Kommt?=status'"},
		{"customer,event,Party of\n1,a,3", "", "header?--column 'Party of=quantity'"},
		{"customer,event,Notes\n1,a,refunded by phone\n2,a,aisle\n3,a,late", "", "header?"},
		{"customer,Attending,Attending dinner\n1,yes,no", event, "header?--column 'Attending dinner=ignore'"},
		{"customer,Newsletter,Approved\n1,false,true\n2,true,false", event,
			"header?--column 'Newsletter=ignore'; header?--column 'Approved=status'"},
		{"customer,Attending,Plus one attending\n1,true,true\n2,true,false", event, "TORC:1 2; TORC:2 1"},
		{"First,Email\nAnn,a@example.org\nBob,a@example.org", event, "header?--column 'Email=person'; header?--column 'First=person'"},
		{"customer,Diet\n1,vegan", event, "header?--column 'Diet=ignore'"},
		{"customer,Diet\n1,vegan", event + "|column=*=ignore", "TORC:1 1"},
		{"customer,Event Name\n1,Jazz\n2,Rock", event, "header?"},
		{"customer,Event Name\n1,Jazz\n2,Rock", event + "|only=Event Name=Jazz", "TORC:1 1; skipped"},
		{"Date,Title,Status\n2031-03-04,A,Confirmed - cancelled\n2031-03-05,B,Cancelled due to rain\n2031-03-06,C,Few left", "",
			"?--only 'Status=Few left'; skipped; 2031-03-06 C"},
	})
}

func TestOneRowMeansWhatTwoDo(t *testing.T) {
	const event = "set=event=seminar/TOR:a"

	for _, c := range []struct{ header, row, flags, want string }{
		{"School,Seats,Ticket Type", "Hillside,28,Child", event, "header?"},
		{"School,Places", "Hillside,28", event, "header?"},
		{"Seats", "28", event, "header?"},
		{"Title,Seats", "Hillside,28", event, "header?"},
		{"Ticket Type", "Child", event, "header?"},
		{"Event,School,Seats,Ticket Type", "seminar/TOR:a,Hillside,28,Child", "", "header?"},
		{"Event,School,Seats", "seminar/TOR:a,Hillside,28", "", "header?"},
		{"Event,Email,Seats", "seminar/TOR:a,ann@example.org,2", "", "header?--column 'Email=person'"},
		{"Title,Capacity", "Hamlet,28", event, "Hamlet"},
	} {
		one, two := meaningOf(t, c.header+"\n"+c.row, c.flags), meaningOf(t, c.header+"\n"+c.row+"\n"+c.row, c.flags)
		if !slices.Equal(one, []string{c.want}) || !slices.Equal(slices.Compact(two), one) {
			t.Errorf("%s: one row is %q, two are %q, want %q", c.header, one, two, c.want)
		}
	}
}

func TestAdviceLeavesOutNoColumnThatMayCountGuests(t *testing.T) {
	const event = "set=event=seminar/TOR:a"

	expectMeanings(t, []example{
		{"customer,Quantity,Infants\n1,2,1", event, "header?"},
		{"customer,Pupils,Teachers\n1,25,1\n2,30,2", event, "header?; header?"},
		{"customer,event,Quantity,Teachers\n1,a,25,1", "", "header?"},
		{"customer,Quantity,Student,Member\n1,2,1,3", event, "header?; header?"},
		{"customer,Quantity,Total children\n1,2,3", event, "header?--column 'Total children=companions'"},
		{"customer,Quantity,Children\n1,2,2 (aged 5 and 7)", event, "header?"},
		{"customer,Number of tickets A,Number of tickets B\n1,2,1", event, "header?"},
		{"customer,Men,Women\n1,2,3", event + "|column=Men=quantity|column=Women=quantity", "header?"},
		{"customer,Men,Women\n1,2,3\n2,0,2\n3,0,0", event + "|column=Men=quantity|column=Women=companions", "TORC:1 5; TORC:2 2; ?"},
		{"customer,Accompanying adults\n1,2", event, "header?--column 'Accompanying adults=companions'"},
		{"customer,Total guests\n1,2\n2,3", event, "header?"},
		{"customer,Quantity,Paid children\n1,2,3", event, "header?"},
		{"customer,Full price,Discounted,Kid\n1,2,3,1", event, "header?; header?; header?"},
		{"Name,Guest\nAnn,2\nBob,1", event, "header?--column 'Name=person'"},
		{"Name,Guest\nAnn,2\nBob,1", event + "|column=Name=person", "header?"},
		{"No.,customer\n1,7\n2,8", event, "header?--column 'No.=ignore'"},
	})
}

func TestGuestListsOfOtherPrograms(t *testing.T) {
	const event = "set=event=seminar/TOR:a"
	const eventbrite = "Order #,Order Date,First Name,Last Name,Email,Quantity,Ticket Type,Attendee #,Total Paid,Attendee Status\n" +
		"70,2031-01-14 10:00,A,B,a@example.org,1,Early Bird,501,0,Attending\n70,2031-01-14 10:00,C,D,a@example.org,1,VIP,502,0,Not Attending"
	const pretix = "Event slug,Order code,Position ID,Status,Email,Order date,Order time,Product,Price,Attendee name\n" +
		"a,QX7,1,paid,a@example.org,2031-01-14,10:00:00,Ticket,5.00,A\na,QX7,2,paid,a@example.org,2031-01-14,10:00:00,Ticket,5.00,B\n" +
		"a,RZ9,1,canceled,c@example.org,2031-01-15,11:00:00,Ticket,5.00,C"
	const meetup = "Name\tUser ID\tTitle\tEvent Host\tRSVP\tGuests\tRSVPed on\tJoined Group on\tURL of Member Profile\n" +
		"A\tuser 17\t\tYes\tYes\t2\tJanuary 14, 2031 10:00 AM\tMay 1, 2029\thttps://example.org/17\n" +
		"B\tuser 18\t\tNo\tNo\t\tJanuary 14, 2031 11:00 AM\tMay 2, 2029\thttps://example.org/18"
	const forms = "Timestamp,Email Address,Can you attend?,How many tickets?\n" +
		"1/14/2031 10:00:00,a@example.org,\"Yes,  I'll be there\",3\n1/14/2031 11:00:00,b@example.org,\"Sorry, can't make it\","

	expectMeanings(t, []example{
		{eventbrite, "", "header?--column 'Attendee #=guestNumber'; header?--set 'event=TYPE/ID'"},
		{eventbrite, event, "TORC:501 1 70; skipped"},
		{eventbrite, event + "|column=Order #=customerID|column=Ticket Type=category", "TORC:70 1 70 early-bird; skipped"},
		{pretix, event, "TORC:QX7 1 QX7; TORC:QX7 1 QX7; skipped"},
		{meetup, event, "TORC:17 3; skipped"},
		{forms, event, "header?--column 'Email Address=person'"},
		{forms, event + "|column=Email Address=person", "TORC:guest-e16bfe08be114c7b 3; skipped"},
		{"Customer,Member ID\nAnn Lee,17", event, "?--column 'Member ID=guestNumber'"},
		{"Data zgłoszenia,Name,Email\n2031-01-14 10:00,Ann Lee,a@example.org", "",
			"header?--column 'Email=person'; header?--column 'Name=person'; header?--set 'event=TYPE/ID'"},
		{"Name,Diet\nAnn Lee,vegan", "", "header?--column 'Name=person'; header?--set 'event=TYPE/ID'"},
		{"Name,Email\nAnn Lee,a@example.org", event + "|column=Email=customerID", "?--column 'Email=person'"},
		{"Title,Date,Time,First name,Email\nA,2031-03-04,19:00,Ann,a@example.org", "", "2031-03-04 19:00 A"},
	})
}

func TestWorkbookGetsTheAdviceOfItsCSV(t *testing.T) {
	book := newBook(t, []any{"Kiedy", "Co"}, []any{time.Date(2031, 3, 4, 19, 30, 0, 0, time.UTC), "Hamlet"})
	expect(t, "workbook", reading(book.bytes(), "", ownOptions()), "error: fix: --column 'Kiedy=date'")
}

func TestAdviceQuotesTheDateThatItReads(t *testing.T) {
	options := ownOptions()
	file, err := Open(t.Context(), strings.NewReader("date,title\n03/04/2031,A"), "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	reading, _ := file.Read(options)
	for row := range reading.Rows() {
		expect(t, "advice", row.Problems[0].Fix.Why, `a guess: it reads "03/04/2031" as 3 April 2031; if that is wrong, use mdy`)
	}
}

// checkMeant fails unless each row of a table is read as it was meant, or is asked about. It returns how many are read.
func checkMeant(t *rapid.T, rows [][]string, flags string, meant []string) (read int) {
	separator := rapid.SampledFrom([]string{",", ";", "\t"}).Draw(t, "separator")
	order := rapid.Permutation([]int{0, 1, 2, 3, 4}).Draw(t, "columns")

	table := rapid.SampledFrom([]string{"", "Spring list\n\n", byteOrderMark}).Draw(t, "above")
	for _, row := range rows {
		var cells []string
		for _, i := range order {
			cells = append(cells, csvCell(row[i]))
		}
		table += strings.Join(cells, separator) + "\r\n"
	}

	got := meaningOf(t, table, flags)
	if strings.HasPrefix(got[0], "header?") {
		return 0
	}
	if len(got) != len(meant) {
		t.Fatalf("%s\nwith %s has the rows %q, want %q", table, flags, got, meant)
	}
	for i := range got {
		if got[i] == meant[i] {
			read++
		} else if !strings.HasPrefix(got[i], "?") {
			t.Fatalf("%s\nwith %s: got %s, want %s", table, flags, got[i], meant[i])
		}
	}
	return read
}

func TestProgrammesArriveAsTheyWereMeant(t *testing.T) {
	dates := []string{"2006-01-02", "2 January 2006", "Mon 2 Jan", "Jan 2", "2 January", "02/01/2006", "1/2/06", "2.1.2006"}
	clocks := []string{"15:04", "3:04 PM", "3:04pm", "15h04", "3:04", "3:04 PM EST"}

	rapid.Check(t, func(t *rapid.T) {
		date, clock := rapid.SampledFrom(dates).Draw(t, "date"), rapid.SampledFrom(clocks).Draw(t, "clock")
		day := time.Date(2031, 1, rapid.IntRange(1, 365).Draw(t, "first day"), 0, 0, 0, 0, time.UTC)
		rows, meant := [][]string{{"Date", "Time", "Title", "Year", "Status"}}, []string(nil)

		for i := range rapid.IntRange(1, 6).Draw(t, "rows") {
			// Without AM or PM, nothing tells 20:00 from 8:00.
			hours := []int{9, 11, 12, 14, 17, 19, 21}
			if clock == "3:04" {
				hours = hours[:6]
			}
			start := day.Add(time.Duration(rapid.SampledFrom(hours).Draw(t, "hour"))*time.Hour + 30*time.Minute)
			cell, end := start.Format(clock), ""
			if rapid.Bool().Draw(t, "range") {
				cell, end = start.Format(strings.TrimSuffix(clock, " EST"))+" - "+start.Add(2*time.Hour).Format(clock), start.Add(2*time.Hour).Format("15:04")
			}

			title, status := fmt.Sprint("Act ", i), rapid.SampledFrom([]string{"", "Confirmed", "Cancelled", "Live (cancelled)"}).Draw(t, "status")
			rows = append(rows, []string{start.Format(date), cell, title, fmt.Sprint(rapid.IntRange(2001, 2031).Draw(t, "made")), status})
			meant = append(meant, oneLine(start.Format("2006-01-02 15:04 ")+end+" "+title))
			if strings.Contains(status, "ancelled") {
				meant[i] = "skipped"
			}
			day = day.AddDate(0, 0, rapid.IntRange(0, 25).Draw(t, "days"))
		}

		checkMeant(t, rows, "year=2031", meant)

		// With the answers, nothing is left to ask but the status that says both.
		flags := "year=2031|two-years|earliest=9|date-order=" + map[bool]string{true: "mdy", false: "dmy"}[date == "1/2/06"]
		unclear := len(slices.DeleteFunc(slices.Clone(rows), func(row []string) bool { return !strings.HasPrefix(row[4], "Live") }))
		if read := checkMeant(t, rows, flags, meant); read != len(meant)-unclear {
			t.Fatalf("%d rows of %q are read with %s", read, rows, flags)
		}
	})
}

func TestGuestsArriveAsTheyWereMeant(t *testing.T) {
	yes := []string{"Yes", "Attending", "paid", "Checked In", "Yes, I'll be there", "Gladly", "bezahlt"}
	no := []string{"No", "Not Attending", "Paid - refunded", "Refunded", "Sorry, can't make it", "Waitlist", "Confirmed no-show",
		"Yes, but cancelled", "Not paid", "Attending (maybe not)", "Sadly no", "Validation failed"}

	rapid.Check(t, func(t *rapid.T) {
		draw := func(what string, values ...string) string { return rapid.SampledFrom(values).Draw(t, what) }
		count := draw("count", "Quantity", "How many tickets?", "Seats", "Plus ones", "Additional guests", "Party of", "Ile osób")
		rows := [][]string{{
			draw("ID", "Customer", "Attendee #", "Member ID"), draw("status", "Status", "RSVP", "Will you attend?", "Odpowiedź"),
			count, draw("name", "Name", "Email", "Last name"), draw("date", "Order Date", "Timestamp", "Date"),
		}}

		var meant []string
		for i := range rapid.IntRange(1, 6).Draw(t, "rows") {
			seats, status, want := rapid.IntRange(1, 4).Draw(t, "seats"), draw("no", no...), "skipped"
			if rapid.Bool().Draw(t, "comes") {
				status, want = draw("yes", yes...), fmt.Sprintf("TORC:%d %d", 100+i, seats)
			}
			if strings.HasPrefix(count, "Plus") || strings.HasPrefix(count, "Additional") {
				seats--
			}
			rows, meant = append(rows, []string{fmt.Sprint(100 + i), status, fmt.Sprint(seats), "Ann Lee", "2031-01-14 10:00"}), append(meant, want)
		}
		checkMeant(t, rows, "set=event=seminar/TOR:a", meant)
	})
}

func TestPlanOfAHallIsNotTakenForEvents(t *testing.T) {
	const hall = "Section,Row,Seat_Numbers,Price\nA,1,1-8,$50.00\nA,2,1-8,$35.00"

	expect(t, "a hall", reading([]byte(hall), "", ownOptions()), "error: demsctl plan put")
	expectMeanings(t, []example{{hall, "", "header?"}})
}

func TestCodesOfAnotherProgramGetANote(t *testing.T) {
	got := reading([]byte("eventID,customerID,Barcode #\nTORM040331,TORC0001,9001111001"), "", ownOptions())
	if !strings.Contains(got, "will not be accepted at the door") {
		t.Error(got)
	}
}
