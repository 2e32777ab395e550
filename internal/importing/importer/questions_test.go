package importer

import (
	"slices"
	"strings"
	"testing"

	"dems/internal/importing/sheet"
)

// outline returns each question as its answers, separated by "|". An advised answer ends in "!".
func outline(questions []*Question) (lines []string) {
	for _, q := range questions {
		var answers []string
		for _, answer := range q.Answers {
			if answers = append(answers, answer.String()); answer.IsAdvised {
				answers[len(answers)-1] += "!"
			}
		}
		lines = append(lines, strings.Join(answers, " | "))
	}
	return lines
}

func TestProblemsBecomeQuestions(t *testing.T) {
	update, add := sheet.Flag{Name: FlagSimilar, Value: "update"}, sheet.Flag{Name: FlagSimilar, Value: "add"}
	surname := sheet.Flag{Name: sheet.FlagColumn, Value: "Last=guestName"}
	halves := sheet.Flag{Name: sheet.FlagColumn, Value: "First=guestName", With: &surname}

	for _, test := range []struct {
		name     string
		problems []*sheet.Problem
		want     []string
	}{
		{name: "no flag helps", problems: []*sheet.Problem{{Cause: "a"}}},
		{
			name:     "a closed set is offered whole",
			problems: []*sheet.Problem{{Cause: "a", Fix: &sheet.Flag{Name: sheet.FlagZones, Value: "convert"}}},
			want:     []string{"--zones keep | --zones convert!"},
		},
		{
			name:     "an answer has several flags",
			problems: []*sheet.Problem{{Cause: "a", Answers: []sheet.Flag{halves, surname}}},
			want:     []string{"--column 'First=guestName' --column 'Last=guestName' | --column 'Last=guestName'"},
		},
		{
			name:     "an answer that may harm some rows is not advised for others",
			problems: []*sheet.Problem{{Cause: "a", Fix: &update}, {Cause: "b", Answers: []sheet.Flag{update, add}}},
			want:     []string{"--similar update | --similar add"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			var problems Problems
			for _, problem := range test.problems {
				problems.Add(problem)
			}

			questions := problems.Questions()
			if got := outline(questions); !slices.Equal(got, test.want) {
				t.Fatalf("got the questions %q, want %q", got, test.want)
			}
			if len(questions) > 0 && questions[0].Count != len(test.problems) {
				t.Errorf("got %d rows, want %d", questions[0].Count, len(test.problems))
			}
		})
	}
}

func TestQuestionsComeAllAtOnce(t *testing.T) {
	m := newModel(t)
	advice, err := m.plan("Date,Time,Title\n4/3,18:00,Chess\n").Advise(t.Context(), m)
	m.must(err)

	var got []string
	for _, q := range advice.Questions {
		got = append(got, q.ID)
	}
	slices.Sort(got)
	// The order of day and month is in doubt only with a year, and the type is new only once it has a name.
	if want := []string{"add-types", "capacity", "date-order", "type", "year"}; !slices.Equal(got, want) {
		t.Errorf("got the questions %q, want %q", got, want)
	}
}

func TestOpenQuestionIsNeitherGuessedNorSkipped(t *testing.T) {
	m := newModel(t)
	m.run(header + "2031-03-04,18:00,Chess,Hall\n2031-03-05,18:00,Yoga,Hall\n")

	// One row seems to have moved, one has another title, one is new, and one is invalid.
	const rows = "2031-03-04,18:30,Chess,Hall\n2031-03-05,18:00,Pilates,Hall\n2031-03-09,18:00,Jazz,Hall\nnever,18:00,Folk,Hall\n"
	advice, err := m.plan(header+rows, "type=seminar", "capacity=9").Advise(t.Context(), m)
	m.must(err)

	if got, want := outline(advice.Questions), []string{"--similar update | --similar add"}; !slices.Equal(got, want) {
		t.Errorf("got the questions %q, want %q", got, want)
	}
	if len(advice.Flags) > 0 || advice.Forecast != nil {
		t.Errorf("got the flags %v and the forecast %v, want neither", advice.Flags, advice.Forecast)
	}
}
