package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"dems/internal/oneline"
	"dems/internal/program/quote"
	"dems/internal/stored/pointintime"
)

const (
	// lostTailWarning is always printed, because a log whose last files are lost looks like that of a quiet night.
	lostTailWarning = "warning: later log files may be missing: check that nothing was sold after the time of the last entry"
	// maxFindings is how many unusable files are listed. The wrong directory could have thousands.
	maxFindings = 50
)

// runRecoverCheck implements demsd recover --check.
func runRecoverCheck(ctx context.Context, request pointintime.Request, stdout io.Writer) error {
	result, err := recoverWithinMemory(ctx, request, io.Discard)
	for _, span := range result.details.Spans {
		fmt.Fprintf(stdout, "recoverable: any moment from %s to %s (entries %d to %d)\n", span.From.Format(time.RFC3339),
			span.Until.Format(time.RFC3339), span.First, span.Last)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("recover was interrupted")
	}
	if err != nil {
		fmt.Fprint(stdout, describeFindings(result.details.Findings))
		return fmt.Errorf("recover: %w", adviseOnRecovery(err, request, "recovered.backup", ""))
	}

	id := result.Head.ID
	_, err = fmt.Fprintf(stdout, "checked: index %d, digest %s; nothing was written\n%s%s\n", id.Index, id.Digest,
		result.describe(), result.logWarnings())
	return err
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
		fmt.Fprintf(&text, "warning: %s\n", oneline.Of(finding, oneline.MaxDetailBytes))
	}
	if more := len(findings) - maxFindings; more > 0 {
		fmt.Fprintf(&text, "warning: %d more files could not be used\n", more)
	}
	return text.String()
}

// sourceFlags returns the flags that specify the source of request.
func sourceFlags(request pointintime.Request) string {
	if request.DataDir != "" {
		return "--data-dir " + quote.Shell(request.DataDir)
	}

	flags := "--backups " + quote.Shell(request.Backups) + " --log " + quote.Shell(request.Log)
	if request.History != "" {
		flags += " --history " + quote.Shell(request.History)
	}
	return flags
}
