package sheet

import "testing"

func TestColumnOfWeekdaysIsChecked(t *testing.T) {
	const monday = "Day,Date,Title\nMon,Sept 1,A"

	expectMeanings(t, []example{
		{monday, "", "?--year 2031"},
		{monday, "year=2031", "2031-09-01 A"},
		{monday, "year=2030", "?"},
		{monday, "year=2030|column=Day=ignore", "2030-09-01 A"},
		{monday + "\nMon,Sept 2,B\nMon,Sept 3,C", "", "?; ?; ?"},
		{"Titel;Wochentag;Datum\nA;Di;2. September", "", "?--year 2031"},
		{"Day,Date,Title\nWeds,2031-09-01,A", "", "?"},
		{"Date,Title\nWeds 3 Sept 2031,A", "", "2031-09-03 A"},
		{"Title,Date,\nA,2031-09-02,Monday", "", "?"},
		{"Day,Date,Title\nMon,9/1/2031,A", "", "?--date-order mdy"},
		{"Day,Date,Time,Title\nMon,2031-09-02,00:30,A", "", "2031-09-02 00:30 A"},
		{"Title,Date,State\nA,2031-09-03,MO", "", "2031-09-03 A"},
	})
}

func TestRangesWithWeekdays(t *testing.T) {
	const header = "Title;Date\nA;"

	for _, dates := range []string{
		"Freitag 1. bis Montag 4. August 2031", "Fr. 1. - Mo. 4.8.2031", "du vendredi 1er au lundi 4 août 2031",
		"Fri, Aug 1 - Mon 4, 2031", "Friday 1st to Monday the 4th of August", "Fri 1 - 4 Aug", "Freitag, 1., bis Montag, 4. August",
		"Fri-Mon 1-4 August 2031", "Friday to Monday, August 1-4", "Fr.–Mo. 1.–4.8.2031", "1-4 August 2031 (Fri-Mon)",
	} {
		expectMeanings(t, []example{{header + dates, "year=2031", "2031-08-01 2031-08-04 A"}})
	}
	expectMeanings(t, []example{
		{header + "Tue 30 Dec - Fri 2 Jan 2032", "", "2031-12-30 2032-01-02 A"},
		{header + "Mo 11. - Do 14. August", "", "?--year 2031"},
		{header + "Sat & Sun 2-3 Aug 2031", "", "2031-08-02 2031-08-03 A"},
		{header + "Fri-Mon 1-4 August", "", "?--year 2031"},
		{header + "Fri-Sun 1-4 August 2031", "", "?"},
		{header + "Mon-Fri 4-15 August 2031", "", "?"},
		{header + "Samstag 1. bis Montag 4. August 2031", "", "?"},
	})
}

func TestColumnOfWeekdaysIsNotCalledIgnored(t *testing.T) {
	_, notes, err := commandsOf([]byte("Day,Date,Title\nMon,2031-09-01,A"), "file", "", ownOptions())
	if err != nil || len(notes) > 0 {
		t.Errorf("got %q, %v", notes, err)
	}
}
