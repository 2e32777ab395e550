package importer

import (
	"slices"
	"strings"
	"testing"
)

func TestChangedTypeIsReportedAsSimilar(t *testing.T) {
	const (
		columns  = "eventID,type,date,time,title,venue\n"
		talk     = ",Talk,2031-03-04,18:00,Chess,East\n"
		workshop = ",Workshop,2031-03-04,18:00,Chess,East\n"
	)

	for _, test := range []struct {
		name, before, after, flag string
		isSimilar                 bool
	}{
		{name: "no ID", before: talk, after: workshop, isSimilar: true},
		{name: "custom ID", before: "chess" + talk, after: "chess" + workshop, isSimilar: true},
		{name: "short ID", before: "TORE040331" + talk, after: "TORE040331" + workshop, isSimilar: true},
		{name: "also renamed", before: talk, after: ",Workshop,2031-03-04,18:00,Go,East", isSimilar: true},
		{name: "also postponed", before: "chess" + talk, after: "chess,Workshop,2031-05-01,,Chess,", isSimilar: true},
		{name: "the old type is still used", before: talk, after: workshop + ",Talk,2031-03-04,9:00,Go,", isSimilar: true},
		{name: "update cannot change a type", before: talk, after: workshop, flag: "similar=update", isSimilar: true},

		{name: "add", before: talk, after: workshop, flag: "similar=add"},
		{name: "the file has both", before: talk, after: workshop + talk},
		{name: "only the same time", before: talk, after: ",Workshop,2031-03-04,18:00,Go,"},
		{name: "only the same slot", before: "TORE040331" + talk, after: "TORE040331,Workshop,,,Go,"},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newModel(t)
			m.expect(columns+test.before, "created", "add-types")

			want := "created"
			if test.isSimilar {
				want = "is similar to " + m.keys()[0].String()
			}
			m.expect(columns+test.after, want, strings.Fields("add-types "+test.flag)...)
		})
	}
}

// --similar applies to the whole file, so advice for one row could duplicate or replace the show of another.
func TestNoAnswerIsAdvisedForSimilarEvents(t *testing.T) {
	const film, laterChess = "2031-03-05,20:00,Film night,West\n", "2031-03-04,18:30,Chess club,East\n"

	for name, rows := range map[string]string{
		"another slot":  laterChess + "2031-03-05,10:00,Film night,West",
		"another title": laterChess + "2031-03-05,20:00,Quiz,West",
		"another day":   laterChess + "2031-03-06,20:00,Film night,West",
	} {
		m := newModel(t)
		m.run(header + chess + film)
		m.bookAll()

		plan := m.plan(header+rows, "type=seminar", "capacity=9")
		if got := m.advice(plan); plan.Problems.Rows != 2 || got != "" {
			t.Errorf("%s: got the advice %q for %d rows, want none for 2", name, got, plan.Problems.Rows)
		}
	}
}

const (
	guestList = "First name,Surname,Email,Phone\nAnn,Lee,ann@example.org,555 0101\nBob,Smyth,bob@example.org,555 0102\n"
	forChess  = "set=event=seminar/TORE040331"
)

// byColumns returns the flags that import a list for the chess club, with IDs that are generated from headings.
func byColumns(headings ...string) []string {
	flags := []string{forChess}
	for _, heading := range headings {
		flags = append(flags, "column="+heading+"=person")
	}
	return flags
}

func TestAdvisedColumnsForGeneratedIDs(t *testing.T) {
	corrected := strings.Replace(guestList, "Smyth", "Smith", 1)
	address, names, both := []string{"Email"}, []string{"First name", "Surname"}, []string{"Email", "First name", "Surname"}

	for _, test := range []struct {
		name, list              string
		importedBy, given, want []string
	}{
		{name: "a new list", list: guestList, want: both},
		{name: "names as customers", list: "Customer,Email\nAnn Lee,ann@example.org\n", want: []string{"Customer", "Email"}},
		{name: "a shared address", list: guestList + "Cy,Lee,ANN@example.org,\n", want: both},
		{name: "a missing address", list: guestList + "Cy,Lee,,\n", want: both},
		{name: "imported by address", list: corrected + "Cy,Lee,ann@example.org,\n", importedBy: address, want: address},
		{name: "imported by name", list: corrected, importedBy: names, want: names},
		{name: "imported by both", list: corrected, importedBy: both, want: both},
		{name: "imported by phone", list: corrected, importedBy: []string{"Phone"}, want: []string{"Phone"}},
		{name: "too few columns", list: guestList, importedBy: both, given: address, want: names},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newModel(t)
			m.run(header + chess)
			if test.importedBy != nil {
				m.expect(guestList, "booked", byColumns(test.importedBy...)...)
			}

			advice, err := m.plan(test.list, byColumns(test.given...)...).Advise(t.Context(), m)
			m.must(err)

			var got []string
			for _, flag := range advice.Flags {
				if heading, isPerson := strings.CutSuffix(flag.Value, "=person"); isPerson {
					got = append(got, heading)
				}
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestSharedAddressBooksNobodyTwice(t *testing.T) {
	const columns, ann, partner = "Name,Email\n", "Ann Lee,lee@example.org\n", "Cy Lee,lee@example.org\n"
	m := newModel(t)
	m.run(header + chess)
	m.expect(columns+ann, "booked", byColumns("Email")...)

	plan := m.plan(columns+ann+partner, byColumns("Name", "Email")...)
	if said := strings.Join(plan.Problems.Lines(nil), "\n"); !plan.Blocked() || !strings.Contains(said, "Name=person") {
		t.Errorf("got the problems %q, want the extra column to block the import", said)
	}

	m.run(columns+partner, byColumns("Name")...)
	if booked := m.guests[m.keys()[0]]; len(booked) != 2 {
		t.Errorf("got the guests %v, want Ann and Cy", booked)
	}
}

func TestGuestsWhoLeftTheFileAreListed(t *testing.T) {
	m := newModel(t)
	m.run(header + chess)
	m.run(guestList, byColumns("Surname")...)
	booked := m.guests[m.keys()[0]]
	lee, smyth := booked[0].String(), booked[1].String()

	plan := m.plan(strings.Replace(guestList, "Smyth", "Smith", 1), byColumns("Surname")...)
	if notes := strings.Join(plan.Notes(), "\n"); !strings.Contains(notes, smyth) || strings.Contains(notes, lee) {
		t.Errorf("got the notes %q, want only %s in them", notes, smyth)
	} else if !strings.Contains(notes, "row 3") || !strings.Contains(notes, "demsctl cancel seminar/TORE040331 --customer "+smyth) {
		t.Errorf("got the notes %q, want the new row, and the command that cancels the old booking", notes)
	}
}
