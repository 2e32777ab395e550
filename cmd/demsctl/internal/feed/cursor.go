package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/input"
	"dems/internal/stored/bookmark"
	"dems/internal/stored/durable"
)

// maxCursorBytes is the size of the largest file that is read as a cursor.
const maxCursorBytes = 4 << 10

const checkedNote = "ids=checked"

var clusterPattern = regexp.MustCompile(`^[0-9a-f]{32}$`)

// cursor is a file that saves a reader's position in the change feed, together with the cluster's ID, on one line. Only
// one process can use it at a time. A nil cursor stores nothing.
//
// The bookmark and the progress of a change that is sent in parts follow in a comment. The full format is
// "POSITION CLUSTER # bookmark=BOOKMARK ids=checked parts=ACCEPTED,SIZE,BOOKMARK".
type cursor struct {
	path     string
	lock     *os.File
	position *dems.Position // nil: there is none yet
	cluster  string         // "" if the file was written by hand with only a position
	blank    bool           // the file existed, but had no position
	bookmark string         // the bookmark for position, or ""
	parts    partsSent      // the progress of the change after position
	saved    string         // the text that was written last

	// checksIDs is set if position was saved by a program that puts check values into the IDs of webhooks. The file then
	// has checkedNote, which version 0.12.0 drops when it saves.
	checksIDs bool

	// retry is called when saving has failed, and reports whether to try again. Nil: never.
	retry func(ctx context.Context, failure error) bool
}

// openCursor locks a cursor and reads it. A file that is missing or empty has no position.
func openCursor(path string) (*cursor, error) {
	path = followLinks(path) // so that all names share one lock, and saving doesn't replace a link
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a file", path)
	}

	// Lock a separate file, because saving replaces the cursor file, and a lock on that would be lost.
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("specify a file in a writable directory: %w", err)
	}
	c := &cursor{path: path, lock: lock}

	err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("%s is in use by another demsctl; stop that one, or give each its own cursor", path)
	}
	if err == nil {
		err = c.read()
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// followLinks returns the name that symbolic links lead to. That file need not exist.
func followLinks(path string) string {
	for range 40 { // as many as Linux follows
		target, err := os.Readlink(path)
		if err != nil {
			break
		}

		if folder, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil && !filepath.IsAbs(target) {
			target = filepath.Join(folder, target)
		}
		path = target
	}
	return path
}

func (c *cursor) read() error {
	file, err := os.Open(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() // only read

	data, err := io.ReadAll(io.LimitReader(file, maxCursorBytes+1))
	if err != nil {
		return err
	}

	// The error does not show the content, in case the user passed the webhook secret's file by mistake.
	if len(data) > maxCursorBytes || !c.parse(string(input.Decode(data))) {
		return fmt.Errorf("%s is not a cursor file, and was left unchanged: a cursor file is UTF-8 text with a "+
			"position such as 812.17 and, if known, the cluster ID", c.path)
	}
	c.saved = string(data)
	return nil
}

// parse reads the text of a cursor, and reports whether it is one.
func (c *cursor) parse(text string) bool {
	var words, notes []string
	for line := range strings.Lines(strings.TrimSuffix(text, "\x1a")) {
		line, comment, _ := strings.Cut(line, "#")
		notes = append(notes, strings.Fields(comment)...)
		words = append(words, strings.FieldsFunc(input.Unquote(line), input.IsSpace)...)
	}
	if len(words) == 0 {
		c.blank = true
		return true
	}

	position, check, ok := bookmark.Parse(input.Unquote(words[0]))
	if !ok {
		return false
	}
	c.position = &position
	if check != "" {
		c.bookmark = bookmark.Text(position, check)
	}
	if len(words) == 1 {
		return true
	}

	c.cluster = strings.ToLower(input.Unquote(words[1]))
	return len(words) == 2 && clusterPattern.MatchString(c.cluster) && c.parseNotes(notes)
}

// parseNotes reads bookmark=, ids= and parts= from notes, the words in the file's comments. It reports false if one is
// malformed, and ignores all other words.
func (c *cursor) parseNotes(notes []string) bool {
	c.checksIDs = slices.Contains(notes, checkedNote)
	for _, note := range notes {
		if text, found := strings.CutPrefix(note, "bookmark="); found {
			position, check, ok := bookmark.Parse(text)
			if !ok {
				return false
			}
			// Ignore a stale bookmark: a user may have edited the position or the cluster ID, but not the comment.
			if position == *c.position && strings.HasPrefix(check, bookmark.OfCluster(c.cluster)) {
				c.bookmark = bookmark.Text(position, check)
			}
		}

		if text, found := strings.CutPrefix(note, "parts="); found {
			_, err := fmt.Sscanf(text, "%d,%d,%s", &c.parts.accepted, &c.parts.size, &c.parts.change)
			if err != nil || c.parts.accepted < 0 || c.parts.size < minPartBytes {
				return false
			}
		}
	}
	return true
}

// text returns the content of the file.
func (c *cursor) text() string {
	var notes string
	if c.bookmark != "" {
		notes += " bookmark=" + c.bookmark
	}
	if c.checksIDs {
		notes += " " + checkedNote
	}
	if c.parts.size > 0 {
		notes += fmt.Sprintf(" parts=%d,%d,%s", c.parts.accepted, c.parts.size, c.parts.change)
	}
	if notes != "" {
		notes = " #" + notes
	}
	return fmt.Sprintf("%s %s%s\n", c.position, c.cluster, notes)
}

// save stores a new position in the file, which was learned from page. bookmark may be "".
func (c *cursor) save(ctx context.Context, page *client.ChangePage, position dems.Position, bookmark string) error {
	if c == nil {
		return nil
	}

	if c.position == nil || *c.position != position {
		c.parts = partsSent{}
	}
	c.cluster = page.Cluster
	c.checksIDs = page.CheckedFrom != dems.Position{}
	c.position = &position
	c.bookmark = bookmark
	return c.write(ctx)
}

// saveParts stores how many parts of the next change have been delivered.
func (c *cursor) saveParts(ctx context.Context, parts partsSent) error {
	c.parts = parts
	return c.write(ctx)
}

// write replaces the file atomically, so that it has either the old or the new position after a crash.
func (c *cursor) write(ctx context.Context) error {
	for text := c.text(); text != c.saved; {
		err := durable.Write(c.path, 0o600, []byte(text))
		if err == nil {
			c.saved = text
			break
		}

		err = fmt.Errorf("the cursor cannot be saved, so the next run will repeat changes up to %s: %w", c.position, err)
		switch {
		case c.retry == nil:
			return err
		case !c.retry(ctx, err):
			return cli.Failuref(dems.Indeterminate, "The run was stopped, and %v.", err)
		}
	}
	return nil
}

// close releases the lock. Its file stays, because another process may have it open already.
func (c *cursor) close() {
	if c != nil {
		// Unlock explicitly. Just closing the file would leave it locked while a child process is between fork and
		// exec.
		_ = syscall.Flock(int(c.lock.Fd()), syscall.LOCK_UN)
		_ = c.lock.Close() // nothing was written
	}
}
