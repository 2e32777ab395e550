package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dems/internal/program/safetext"
	"dems/node/offline"
)

const (
	// lostTailWarning is always printed, because a log whose last files are lost looks like that of a quiet night.
	lostTailWarning = "warning: later log files may be missing: check that nothing was sold after the time of the last entry"
	// maxFindings is how many unusable files are listed. The wrong directory could have thousands.
	maxFindings = 50
)

// runRecoverCheck implements demsd recover --check.
func runRecoverCheck(ctx context.Context, request offline.Request, stdout io.Writer) error {
	result, err := recoverWithinMemory(ctx, request, io.Discard)
	for _, span := range result.details.Spans {
		// Both times must work for --before, which keeps only the entries before them.
		from := span.From.Add(time.Millisecond)
		fmt.Fprintf(stdout, "recoverable: any moment from %s to %s (entries %d to %d)\n", from.Format(time.RFC3339Nano),
			span.Until.Format(time.RFC3339Nano), span.First, span.Last)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("recover was interrupted")
	}
	if err != nil {
		return result.explain(adviseOnRecovery(err, request, "recovered.backup", ""))
	}

	id := result.Head.ID
	_, err = fmt.Fprintf(stdout, "checked: index %d, digest %s; nothing was written\n%s%s\n", id.Index, id.Digest,
		result.describe(), result.logWarnings())
	return err
}

// explain returns the error of the command for err. The findings come first, so that the advice stays at the end.
func (r *recoveryResult) explain(err error) error {
	others := slices.DeleteFunc(slices.Clone(r.details.Findings), func(finding string) bool {
		return strings.Contains(err.Error(), finding)
	})
	return fmt.Errorf("recover: %s%w", describeFindings(others), err)
}

// logWarnings returns the warnings for a recovery from a log archive, without the last line feed.
func (r *recoveryResult) logWarnings() string {
	if r.Events > 0 {
		return lostTailWarning
	}
	return lostTailWarning + "\nwarning: this state has no events, so these may be the files of a new server's empty cluster"
}

func describeFindings(findings []string) string {
	var text strings.Builder
	for _, finding := range findings[:min(len(findings), maxFindings)] {
		fmt.Fprintf(&text, "warning: %s\n", safetext.OneLine(finding, safetext.MaxDetailBytes))
	}
	if more := len(findings) - maxFindings; more > 0 {
		fmt.Fprintf(&text, "warning: %d more files are missing or unusable\n", more)
	}
	return text.String()
}

// sourceFlags returns the flags that specify the source of request.
func sourceFlags(request offline.Request) string {
	flags := "--backups " + safetext.ShellWord(request.Backups) + " --log " + safetext.ShellWord(request.Log)
	if request.DataDir != "" {
		flags = "--data-dir " + safetext.ShellWord(request.DataDir)
	}
	if request.ForgetsLater {
		flags += " --" + noCarryOverFlag
	}
	if request.History != "" {
		flags += " --history " + safetext.ShellWord(request.History)
	}
	return flags
}
