package bugs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// crashFile is a file in the data directory. Its first line is the mark, which identifies the entry that is being
// applied, or is blank. If the process crashes, the Go runtime appends its report. A process that is killed leaves no
// report.
const crashFile = "crash.txt"

// markBytes is the fixed length of the mark, without its line feed, so that it can be overwritten in place.
const markBytes = 127

// CrashWatch finds the entry at which a fatal error of the runtime, such as a stack overflow, kills the process. No
// code runs after such an error, so the entry has to be written down beforehand. Only a run that follows a crash does
// that: it marks each entry in crashFile before replaying it. If it crashes again, the next run finds the mark together
// with a crash report.
//
// For a nil CrashWatch, Marks returns false and Close does nothing.
type CrashWatch struct {
	file   *os.File
	logged uint64 // the index of the last entry to mark; 0 unless the previous run crashed
}

// WatchCrashes adds a failure to record if the previous run of this same binary crashed at a marked entry. It then
// directs the runtime's crash output to a new crashFile. logged is the last index in the Raft log. A process has only
// one crash output, so it can watch only one data directory at a time.
func WatchCrashes(record *Record, logged uint64) (*CrashWatch, error) {
	path := filepath.Join(record.dir, crashFile)
	last, _ := os.ReadFile(path) // if this fails, finding the entry just takes one more crash
	mark, report, _ := strings.Cut(string(last), "\n")

	var by string
	failure := Failure{Cause: Crashes}
	_, markErr := fmt.Sscanf(mark, "%s %d %q", &by, &failure.Index, &failure.Operation)
	if report == "" {
		logged = 0
	} else if markErr == nil && by == program() {
		if err := record.AddEntry(failure); err != nil {
			return nil, err
		}
	}

	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if _, err = fmt.Fprintf(file, "%*s\n", markBytes, ""); err == nil {
		err = debug.SetCrashOutput(file, debug.CrashOptions{})
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &CrashWatch{file: file, logged: logged}, nil
}

// Marks reports whether the entry at index has to be marked.
func (c *CrashWatch) Marks(index uint64) bool { return c != nil && index <= c.logged }

// Mark records that operation, in the entry at index, is about to be executed.
func (c *CrashWatch) Mark(index uint64, operation string) {
	c.write(fmt.Sprintf("%s %d %q", program(), index, operation))
}

// Unmark clears the mark once the entry has been applied.
func (c *CrashWatch) Unmark() { c.write("") }

// write overwrites the mark. It needs no sync, because the kernel keeps written data if only the process crashes.
func (c *CrashWatch) write(mark string) {
	_, _ = c.file.WriteAt(fmt.Appendf(nil, "%-*.*s", markBytes, markBytes, mark), 0) // the node works without a mark
}

// Close stops the crash output, and removes the file.
func (c *CrashWatch) Close() {
	if c == nil {
		return
	}

	// Errors are ignored: a file that is left behind contains no report, so the next run disregards it.
	_ = debug.SetCrashOutput(nil, debug.CrashOptions{})
	_ = c.file.Close()
	_ = os.Remove(c.file.Name())
}
