package drills

import (
	"fmt"
	"io"
	"strings"
	"time"

	"dems/cmd/demsctl/internal/cli"
	"dems/drill/report"
)

// describeRound returns the result of a round in one line.
func describeRound(round *report.Round) string {
	text := fmt.Sprintf("%s, round %d: %s", round.Scenario, round.Number, round.What)
	for _, part := range []struct {
		name         string
		milliseconds float64
	}{{"elected", round.ElectMS}, {"convicted", round.ConvictMS}, {"repaired", round.RepairMS}} {
		if part.milliseconds > 0 {
			text += fmt.Sprintf("; %s after %v", part.name,
				time.Duration(part.milliseconds*float64(time.Millisecond)).Round(time.Millisecond))
		}
	}
	if round.EndedAt == 0 {
		text += "; not whole again"
	}
	return text
}

// writeDrill prints a report for people. The result of each round was printed when the round ended.
func writeDrill(page io.Writer, r *report.Report) {
	fmt.Fprintf(page, "Drill %s, %d rounds in %.0f s, seed %d\n%s\n\n", r.Scenario, len(r.Rounds), r.Seconds, r.Seed,
		r.Cluster)
	if r.Sale != nil {
		fmt.Fprintf(page, "%s\n\n", cli.Fold("", r.Sale.String()))
	}
	fmt.Fprintln(page, "Median/largest times of the rounds, and their longest pauses, in ms:")
	fmt.Fprintln(page, "SCENARIO\tROUNDS\tELECTED\tCONVICTED\tREPAIRED\tWRITES\tREADS")
	for _, s := range r.Summaries() {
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
	o := &r.Operations
	fmt.Fprintf(page, "\n%d operations: %d acknowledged, %d refused, %d failed, %d unknown\n\n", o.Tried,
		o.Acknowledged, o.Refused, o.Failed, o.Unknown)
	fmt.Fprintln(page, "ANSWERED\tCOUNT\tP50 MS\tP99 MS\tMAX MS\tLONGEST PAUSE MS")
	for i, of := range []*report.Service{&r.Writes, &r.Reads} {
		fmt.Fprintf(page, "%s\t%d\t%.1f\t%.1f\t%.1f\t%.1f\n", []string{"writes", "reads"}[i], of.Answered, of.P50MS,
			of.P99MS, of.MaxMS, of.LongestPauseMS)
	}
	fmt.Fprintln(page)
	writeJudgement(page, r.Invariants, &r.Histories)
	for _, note := range r.Notes {
		fmt.Fprintln(page, cli.Fold("Note: ", note))
	}
	for _, name := range r.Kept {
		fmt.Fprintf(page, "Kept: %s\n", name)
	}
	if r.Passed {
		fmt.Fprintln(page, "Passed")
	} else {
		fmt.Fprintln(page, cli.Fold("Not passed: ", strings.Join(r.Objections(), "; ")))
	}
}

// writeJudgement prints how often each invariant was broken, with examples, and what could not be
// decided.
func writeJudgement(page io.Writer, invariants []report.Invariant, histories *report.Histories) {
	fmt.Fprintln(page, "INVARIANT\tBROKEN")
	for _, invariant := range invariants {
		fmt.Fprintf(page, "%s\t%d\n", invariant.Name, invariant.Broken)
	}
	fmt.Fprintf(page, "undecided histories\t%d of %d\n\n", histories.Undecided, histories.Checked)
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
