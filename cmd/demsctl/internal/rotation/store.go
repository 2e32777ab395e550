package rotation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// Store is a directory of copies. Names are relative to it, and may include subdirectories.
type Store interface {
	// List returns the names of all files. A directory that doesn't exist has none.
	List(ctx context.Context) ([]string, error)
	// Read calls read with the content of a file. The error is an *fs.PathError if the content was not available.
	Read(ctx context.Context, name string, read func(io.Reader) error) error
	// Remove deletes files, and the subdirectories that become empty.
	Remove(ctx context.Context, names []string) error
}

// Directory is a Store on this machine.
type Directory string

// List implements Store.
func (d Directory) List(context.Context) (names []string, err error) {
	err = fs.WalkDir(os.DirFS(string(d)), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return fmt.Errorf("%s: %w", d, err)
		case name == "lost+found" && entry.IsDir():
			return fs.SkipDir
		case entry.Type().IsRegular():
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// Read implements Store.
func (d Directory) Read(_ context.Context, name string, read func(io.Reader) error) error {
	return readFile(filepath.Join(string(d), name), read)
}

func readFile(path string, read func(io.Reader) error) error {
	content, err := os.Open(path)
	if err != nil {
		return err
	}
	defer content.Close() // only read
	return read(content)
}

// Remove implements Store. It also deletes the marks that were copied with a backup.
func (d Directory) Remove(_ context.Context, names []string) error {
	for _, name := range names {
		f := file{path: filepath.Join(string(d), name)}
		if err := f.remove(); err != nil {
			return err
		}
		if path.Dir(name) != "." {
			// This fails if other files are left. os.Remove would delete a symbolic link to the directory even then.
			_ = syscall.Rmdir(filepath.Dir(f.path))
		}
	}
	return nil
}

// Rclone is a Store that the program rclone reaches, such as "vault:dems".
type Rclone string

// rcloneNotFound is rclone's exit status for a directory that doesn't exist.
const rcloneNotFound = 3

// List implements Store.
func (r Rclone) List(ctx context.Context) ([]string, error) {
	var listing strings.Builder
	err := runRclone(ctx, nil, &listing, "lsf", "--recursive", "--files-only", "--", string(r))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == rcloneNotFound {
		return nil, nil
	}
	return strings.Split(listing.String(), "\n"), err
}

// Read implements Store. It stops the download as soon as read returns.
func (r Rclone) Read(ctx context.Context, name string, read func(io.Reader) error) error {
	remote := strings.TrimSuffix(string(r), "/") + "/" + name
	if strings.HasSuffix(string(r), ":") { // there, a slash would mean the root of the other machine
		remote = string(r) + name
	}

	ctx, cancel := context.WithCancel(ctx)
	content, download := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		err := runRclone(ctx, nil, download, "cat", "--", remote)
		if err != nil {
			err = &fs.PathError{Op: "read", Path: remote, Err: err}
		}
		download.CloseWithError(err)
	}()

	err := read(content)
	cancel()
	content.Close()
	<-done
	return err
}

// Remove implements Store.
func (r Rclone) Remove(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	listing := strings.NewReader(strings.Join(names, "\n") + "\n")
	if err := runRclone(ctx, listing, nil, "delete", "--files-from-raw", "-", "--", string(r)); err != nil {
		return err
	}
	return runRclone(ctx, nil, nil, "rmdirs", "--leave-root", "--", string(r))
}

func runRclone(ctx context.Context, stdin io.Reader, stdout io.Writer, arguments ...string) error {
	var complaint bytes.Buffer
	command := exec.CommandContext(ctx, "rclone", arguments...)
	command.Stdin = stdin
	command.Stdout = stdout
	command.Stderr = &complaint
	if err := command.Run(); err != nil {
		return fmt.Errorf("rclone %s: %w %s", arguments[0], err, bytes.TrimSpace(complaint.Bytes()))
	}
	return nil
}
