package logarchive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dems/internal/stored/logfile"
)

// downloadFile is the copy that is being checked. It is outside the hours' directories, so it is never copied or replayed.
const downloadFile = ".download"

var (
	errUnusable = errors.New("the copy is unusable")
	// serverDir matches a directory that may hold the hours of one server, as a listing shows it.
	serverDir = regexp.MustCompile(`^\w[\w.-]*/$`)
)

// list returns the names in dir, which is "" for the destination itself, and otherwise ends in a slash. A name is the last
// word of its line, so the listing may have other columns.
func list(ctx context.Context, config Config, dir string) (names []string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, copyTimeout, errCopyTimeout)
	defer cancel()
	listing, err := config.ListCopies(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("listing %q: %w", dir, err)
	}

	for line := range strings.Lines(listing) {
		if words := strings.Fields(line); len(words) > 0 {
			names = append(names, words[len(words)-1])
		}
	}
	return names, nil
}

// listHours returns the destination's directories for the hours from first on, oldest first. They are directly in the
// destination, or in a subdirectory for each server.
func listHours(ctx context.Context, config Config, first string) (dirs []string, err error) {
	for parents := []string{""}; len(parents) > 0; parents = parents[1:] {
		parent := parents[0]
		names, err := list(ctx, config, parent)
		if err != nil {
			return nil, err
		}

		for _, name := range names {
			hour := strings.TrimSuffix(name, "/")
			_, isHour := logfile.ParseHour(hour)
			switch {
			case isHour && hour >= first:
				dirs = append(dirs, parent+hour)
			case !isHour && parent == "" && serverDir.MatchString(name):
				parents = append(parents, name)
			}
		}
	}
	slices.SortFunc(dirs, func(a, b string) int { return cmp.Compare(path.Base(a), path.Base(b)) })
	return dirs, nil
}

// download returns the entries of a file at the destination. The error wraps errUnusable if its content is at fault.
func download(ctx context.Context, config Config, file archived) (*logfile.Range, error) {
	from := path.Join(file.dir, file.name.String())
	to, err := filepath.Abs(filepath.Join(config.Dir, downloadFile)) // rsync would take a relative "a:b" for a host
	if err != nil {
		return nil, err
	}
	_ = os.Remove(to) // a killed process may have left one, which the command might skip
	defer os.Remove(to)

	ctx, cancel := context.WithTimeoutCause(ctx, copyTimeout, errCopyTimeout)
	defer cancel()
	if err := config.CopyBack(ctx, from, to); err != nil {
		return nil, fmt.Errorf("downloading %s: %w", from, err)
	}

	entries, err := logfile.Read(to)
	if _, isUnread := errors.AsType[*fs.PathError](err); isUnread {
		return nil, fmt.Errorf("downloading %s: %w", from, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %v", from, errUnusable, err)
	}
	if name, _ := entries.Encode(); name != file.name || entries.IsEmpty() {
		return nil, fmt.Errorf("%s: %w: it has the content of %s", from, errUnusable, name)
	}
	return entries, nil
}
