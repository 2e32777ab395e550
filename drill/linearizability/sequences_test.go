package linearizability

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/drill/history"
)

func TestCheckSequences(t *testing.T) {
	const book, read = dems.BookEvent, dems.GetBookingSchedule
	type operation struct {
		op           dems.Op
		call, answer time.Duration
		sequence     uint64
		outcome      history.Outcome
	}
	const answered, failed, unknown = history.Answered, history.Failed, history.Unknown
	for name, test := range map[string]struct {
		operations []operation
		want       []string // earlier, later
	}{
		"none":     {},
		"in order": {[]operation{{book, 1, 2, 5, answered}, {book, 3, 4, 6, answered}}, nil},
		"out of order": {[]operation{{book, 1, 2, 6, answered}, {book, 3, 4, 5, answered}},
			[]string{"1 2"}},
		"one entry for both": {[]operation{{book, 1, 2, 5, answered}, {book, 3, 4, 5, answered}},
			[]string{"1 2"}},
		"at the same time":               {[]operation{{book, 1, 3, 6, answered}, {book, 2, 4, 5, answered}}, nil},
		"sent as the other was answered": {[]operation{{book, 1, 2, 6, answered}, {book, 2, 3, 5, answered}}, nil},
		"a write after a read":           {[]operation{{read, 1, 2, 5, answered}, {book, 3, 4, 6, answered}}, nil},
		"a write before a read": {[]operation{{read, 1, 2, 6, answered}, {book, 3, 4, 6, answered}},
			[]string{"1 2"}},
		"a read of what nothing touched": {[]operation{{book, 1, 2, 6, answered}, {read, 3, 4, 5, answered}}, nil},
		"reads that differ":              {[]operation{{read, 1, 2, 6, answered}, {read, 3, 4, 5, answered}}, nil},
		"without a sequence":             {[]operation{{book, 1, 2, 6, answered}, {book, 3, 4, 0, answered}}, nil},
		"failed":                         {[]operation{{book, 1, 2, 6, failed}, {book, 3, 4, 5, answered}}, nil},
		"unknown":                        {[]operation{{book, 1, 2, 6, answered}, {book, 3, 4, 5, unknown}}, nil},
		"answered late, and first":       {[]operation{{book, 1, 9, 5, answered}, {book, 3, 4, 6, answered}}, nil},
		"the largest shows it": {
			[]operation{{book, 1, 2, 8, answered}, {book, 3, 4, 9, answered}, {book, 5, 6, 3, answered},
				{book, 5, 7, 10, answered}, {book, 8, 9, 4, answered}},
			[]string{"2 3", "4 5"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var operations []history.Operation
			for i, o := range test.operations {
				operations = append(operations, history.Operation{
					Number: uint64(i) + 1, Group: i, Call: o.call, Return: o.answer, Outcome: o.outcome,
					Command: dems.Command{Op: o.op}, Result: dems.Result{Sequence: o.sequence},
				})
			}
			var got []string
			for _, d := range CheckSequences(operations) {
				got = append(got, fmt.Sprint(d.Earlier.Number, " ", d.Later.Number))
			}
			if difference := cmp.Diff(test.want, got); difference != "" {
				t.Errorf("(-want +got):\n%s", difference)
			}
		})
	}
}

// TestSequencesOfACorrectServer shows that its sequences are accepted, and that one changed
// sequence is found.
func TestSequencesOfACorrectServer(t *testing.T) {
	for seed := range uint64(20) {
		operations := simulate(t, 0, 8, 500, 20, seed)
		if disorders := CheckSequences(operations); len(disorders) > 0 {
			t.Fatalf("seed %d: %v", seed, disorders[0])
		}
		at := slices.IndexFunc(operations, func(o history.Operation) bool {
			return o.Number > 100 && o.Command.Op.Mutates() && o.Outcome == history.Answered
		})
		operations[at].Result.Sequence -= 50
		disorders := CheckSequences(operations)
		if len(disorders) != 1 || disorders[0].Later.Number != operations[at].Number {
			t.Fatalf("seed %d: %v", seed, disorders)
		}
		want := fmt.Sprintf("while the later one has %d.", operations[at].Result.Sequence)
		if text := disorders[0].String(); !strings.HasPrefix(text, "operation ") || !strings.HasSuffix(text, want) {
			t.Error(text)
		}
	}
}
