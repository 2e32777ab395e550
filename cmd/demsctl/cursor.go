package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"dems"
	"dems/internal/durable"
	"dems/internal/input"
)

// maxCursorBytes is the size of the largest file that is read as a cursor.
const maxCursorBytes = 4 << 10

var clusterPattern = regexp.MustCompile(`^[0-9a-f]{32}$`)

// cursor is a file with a reader's place in the changes: a position and the ID of its cluster, in one
// line. Only one process uses it at a time. A nil cursor stores nothing.
type cursor struct {
	path     string
	lock     *os.File
	position *dems.Position // nil: there is none yet
	cluster  string         // "" if people have written the position alone
	blank    bool           // the file was there without a position
}

// openCursor locks a cursor and reads it. A file that is missing or empty has no position.
func openCursor(path string) (*cursor, error) {
	path = followLinks(path) // else another name would get another lock, and saving would replace the link
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is no file", path)
	}

	// Saving replaces the cursor's own file, so a lock on that would not last.
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("name a file in a folder that can be written: %w", err)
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

	// The error does not show the content, since the file may be that of the secret.
	if len(data) > maxCursorBytes || !c.parse(string(input.Decode(data))) {
		return fmt.Errorf("%s is no cursor, and was left as it is: a cursor has a position such as 812.17 and, "+
			"if it is known, the cluster's ID, in UTF-8", c.path)
	}
	return nil
}

// parse reads the text of a cursor, and reports whether it is one.
func (c *cursor) parse(text string) bool {
	var words []string
	for line := range strings.Lines(strings.TrimSuffix(text, "\x1a")) {
		line, _, _ = strings.Cut(line, "#")
		words = append(words, strings.FieldsFunc(input.Unquote(line), input.IsSpace)...)
	}
	if len(words) == 0 {
		c.blank = true
		return true
	}

	c.position = new(dems.Position)
	if c.position.UnmarshalText([]byte(input.Unquote(words[0]))) != nil {
		return false
	}
	if len(words) == 1 {
		return true
	}

	c.cluster = strings.ToLower(input.Unquote(words[1]))
	return len(words) == 2 && clusterPattern.MatchString(c.cluster)
}

// save stores a place. The file has the old place or the new one, whenever the process or the machine dies.
func (c *cursor) save(cluster string, position dems.Position) error {
	if c == nil || c.position != nil && *c.position == position && c.cluster == cluster {
		return nil
	}

	if err := durable.Write(c.path, 0o600, fmt.Appendf(nil, "%s %s\n", position, cluster)); err != nil {
		return fmt.Errorf("the cursor cannot be saved, so the next run repeats changes up to %s: %w", position, err)
	}
	c.cluster, c.position = cluster, &position
	return nil
}

// close releases the lock. Its file stays, because another process may have it open already.
func (c *cursor) close() {
	if c != nil {
		_ = c.lock.Close() // nothing was written
	}
}
