package drills

import (
	"fmt"
	"io"
	"strings"
	"time"

	"dems/cmd/internal/cli"
	"dems/drill/report"
)

// describeRound returns the result of a round in one line.
func describeRound(round *report.Round) string {
	repaired := "healthy again"
	if round.ConvictMS > 0 {
		repaired = "replaced"
	}

	text := fmt.Sprintf("%s, round %d: %s", round.Scenario, round.Number, round.What)
	for _, part := range []struct {
		name         string
		milliseconds float64
	}{{"outvoted and convicted", round.ConvictMS}, {"new leader elected", round.ElectMS}, {repaired, round.RepairMS}} {
		if part.milliseconds > 0 {
			text += fmt.Sprintf("; %s after %v", part.name,
				time.Duration(part.milliseconds*float64(time.Millisecond)).Round(time.Millisecond))
		}
	}
	if round.EndedAt == 0 {
		text += "; the cluster did not recover"
	}
	return text
}

// writeDrill prints a report for people. The result of each round was printed when the round ended.
func writeDrill(page io.Writer, r *report.Report) {
	writeVerdict(page, r.Objections())
	if r.Passed {
		fmt.Fprintln(page, "The cluster recovered from every failure, and every check below succeeded.")
	}
	fmt.Fprintf(page, "\nDrill %s, %s in %.0f s, seed %d\n%s\n\n", r.Scenario, cli.Count(len(r.Rounds), "round"),
		r.Seconds, r.Seed, r.Cluster)
	if r.Sale != nil {
		fmt.Fprintf(page, "%s\n\n", cli.Fold("", r.Sale.String()))
	}

	writeOperations(page, r)
	writeRecovery(page, r.Summaries())
	writeLatencies(page, r)
	writeJudgement(page, r.Invariants, &r.Histories)

	for _, note := range r.Notes {
		fmt.Fprintln(page, cli.Fold("Note: ", note))
	}
	for _, name := range r.Kept {
		fmt.Fprintf(page, "Kept: %s\n", name)
	}
	writeVerdict(page, r.Objections())
}

// writeVerdict prints the result line. A report begins with it for its readers, and ends with it for scripts that read
// the last line.
func writeVerdict(page io.Writer, objections []string) {
	if len(objections) == 0 {
		fmt.Fprintln(page, "Passed")
	} else {
		fmt.Fprintln(page, cli.Fold("Not passed: ", strings.Join(objections, "; ")))
	}
}

func writeOperations(page io.Writer, r *report.Report) {
	// If a check has failed, some of the rejections may be the very responses that were wrong.
	rejections := "rejections"
	if r.Passed {
		rejections = "expected rejections"
	}

	o := &r.Operations
	fmt.Fprintf(page, "%d operations: %d acknowledged, %d %s, %d failed, %d unknown\n", o.Tried, o.Acknowledged,
		o.Refused, rejections, o.Failed, o.Unknown)
	fmt.Fprintf(page, "%s\n\n", cli.Fold("", "The clients compete for a few seats and test the booking rules on purpose, "+
		"so rejections such as event_full are normal. Failed means that the cluster could not process an operation, "+
		"and unknown that its client never learned the outcome."))
}

func writeRecovery(page io.Writer, summaries []report.Summary) {
	fmt.Fprintln(page, cli.Fold("", "Milliseconds (median/longest) from each failure until a new leader was elected, "+
		"a faulty node was convicted by the others, and the node was repaired. WRITES and READS show how long those paused."))
	fmt.Fprintln(page, "SCENARIO\tROUNDS\tELECTED\tCONVICTED\tREPAIRED\tWRITES\tREADS")
	for _, s := range summaries {
		fmt.Fprintf(page, "%s\t%d", s.Scenario, s.Rounds)
		for _, of := range []report.Spread{s.Elect, s.Convict, s.Repair, s.WritePause, s.ReadPause} {
			if of.Count == 0 {
				fmt.Fprint(page, "\t-")
			} else {
				fmt.Fprintf(page, "\t%.0f/%.0f", of.MedianMS, of.MaxMS)
			}
		}
		fmt.Fprintln(page)
	}
	fmt.Fprintln(page)
}

func writeLatencies(page io.Writer, r *report.Report) {
	fmt.Fprintln(page, "Response times over the whole drill, including retries:")
	fmt.Fprintln(page, "ANSWERED\tCOUNT\tP50 MS\tP99 MS\tMAX MS\tLONGEST PAUSE MS")
	for i, of := range []*report.Service{&r.Writes, &r.Reads} {
		fmt.Fprintf(page, "%s\t%d\t%.1f\t%.1f\t%.1f\t%.1f\n", []string{"writes", "reads"}[i], of.Answered, of.P50MS,
			of.P99MS, of.MaxMS, of.LongestPauseMS)
	}
	fmt.Fprintln(page)
}

// writeJudgement prints how often each invariant was broken and what it means. Broken ones get their full explanation
// and examples.
func writeJudgement(page io.Writer, invariants []report.Invariant, histories *report.Histories) {
	fmt.Fprintln(page, "Checks, each of which must show 0:")
	fmt.Fprintln(page, "INVARIANT\tBROKEN\tWHAT MUST BE TRUE")
	for _, invariant := range invariants {
		summary, _, _ := strings.Cut(invariant.Meaning, ".")
		fmt.Fprintf(page, "%s\t%d\t%s\n", invariant.Name, invariant.Broken, summary)
	}
	fmt.Fprintf(page, "undecided histories\t%d of %d\tEvery history was checked in time\n", histories.Undecided, histories.Checked)
	fmt.Fprintf(page, "%s\n\n", cli.Fold("", "A history is the record of the requests and responses for one group of events."))

	for _, invariant := range invariants {
		if invariant.Broken > 0 {
			fmt.Fprintln(page, cli.Fold(invariant.Name+": ", invariant.Meaning))
		}
		for _, example := range invariant.Examples {
			fmt.Fprintf(page, "  %s\n", example)
		}
	}
	for _, example := range histories.Examples {
		fmt.Fprintln(page, example)
	}
}
