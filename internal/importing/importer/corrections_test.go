package importer

import (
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

const forChess = "set=event=seminar/TORE040331"
