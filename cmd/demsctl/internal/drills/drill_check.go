package drills

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dems/cmd/internal/cli"
	"dems/drill"
	"dems/drill/history"
	"dems/drill/report"
)

func drillCheckCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "check FILE",
		Short: "Check the saved history of a drill again",
		Long: `Check whether a drill's saved history (history.jsonl) is linearizable, that is, whether a single
server could have given the same responses. FILE can also be the directory that contains the
history. No cluster is needed. The drill's other checks are not repeated, because the file lacks the
data for them.

Exit status: 0 linearizable; 1 not linearizable, or the check did not finish; 2 the file cannot be read.`,
		Example: `  demsctl drill check dems-drill-20260301-120000/history.jsonl
  demsctl drill check dems-drill-20260301-120000 -o json`,
		RunE: func(command *cobra.Command, arguments []string) error {
			return checkHistory(p, command.Context(), arguments[0])
		},
	}
}

func checkHistory(p *cli.Program, ctx context.Context, path string) error {
	operations, err := readHistory(path)
	if err != nil {
		return err
	}

	judged := drill.Judge(ctx, operations)
	found := report.Report{
		Invariants: []report.Invariant{judged.Wrong, judged.Order},
		Histories:  judged.Histories,
		Operations: history.Count(operations),
	}
	objections := found.Objections()

	err = p.EmitValue(found.Histories, func(page io.Writer) {
		h := &found.Histories
		writeVerdict(page, objections)
		fmt.Fprintf(page, "\n%d operations in %s, checked in %.1f s\n\n", h.Operations, cli.Count(h.Checked, "group"), h.Seconds)
		writeJudgement(page, found.Invariants, h)
		writeVerdict(page, objections)
	})
	if err == nil && len(objections) > 0 {
		return &cli.VerdictError{Objections: objections}
	}
	return err
}

// readHistory reads the history file at path, or history.jsonl in it if path is a directory.
func readHistory(path string) ([]history.Operation, error) {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		path = filepath.Join(path, "history.jsonl")
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() // only read

	operations, err := history.Read(file)
	if err != nil {
		// Not wrapped: an invalid ID in the file would be printed as a rejected request, without its line number.
		return nil, fmt.Errorf("%s is not a history that this demsctl can read: %v", path, err)
	}
	return operations, nil
}
