package bugs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// crashFile gets Go's report if the process crashes. A kill leaves no report.
const crashFile = "crash.txt"

// markBytes is the length of the first line of crashFile, without its line feed.
const markBytes = 127

// CrashWatch finds the entry at which a fatal error of the runtime, such as a stack overflow, ends the process. No code
// runs after such an error. So after a crash, the node marks each entry in a file before it replays it, and the runtime
// appends its report to that file. A nil CrashWatch does nothing.
type CrashWatch struct {
	file   *os.File
	logged uint64 // the last entry to mark; 0 unless the last run has crashed
}

// WatchCrashes counts the crash of the last run, if that was at a marked entry, and has the next one reported. Logged
// is the last index of the log. A process can do that for one folder at a time.
func WatchCrashes(record *Record, logged uint64) (*CrashWatch, error) {
	path := filepath.Join(record.dir, crashFile)
	last, _ := os.ReadFile(path) // without it, the node takes one more crash to find the entry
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

// Marks reports whether the entry at an index has to be marked.
func (c *CrashWatch) Marks(index uint64) bool { return c != nil && index <= c.logged }

// Mark says which operation of which entry is about to be executed.
func (c *CrashWatch) Mark(index uint64, operation string) {
	c.write(fmt.Sprintf("%s %d %q", program(), index, operation))
}

// Unmark says that the entry is applied.
func (c *CrashWatch) Unmark() { c.write("") }

// write replaces the mark. The kernel keeps it after a crash, so it needs no sync.
func (c *CrashWatch) write(mark string) {
	_, _ = c.file.WriteAt(fmt.Appendf(nil, "%-*.*s", markBytes, markBytes, mark), 0) // the node works without it
}

// Close removes the file.
func (c *CrashWatch) Close() {
	if c == nil {
		return
	}

	// A file that stays has no report, and does no harm.
	_ = debug.SetCrashOutput(nil, debug.CrashOptions{})
	_ = c.file.Close()
	_ = os.Remove(c.file.Name())
}
