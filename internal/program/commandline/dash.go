package commandline

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/term"
)

// Dash is the file name that stands for standard output.
const Dash = "-"

// CheckRedirected returns an error if stdout, which is about to receive binary data, is a terminal.
func CheckRedirected(stdout io.Writer) error {
	if file, ok := stdout.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return errors.New("- means standard output, which is a terminal: redirect it, or specify a file")
	}
	return nil
}

// PrintFile lets create write a temporary file at path, and copies that file to stdout. Output cannot be taken back, so
// nothing is printed unless create succeeds.
func PrintFile(stdout io.Writer, create func(path string) error) error {
	if err := CheckRedirected(stdout); err != nil {
		return err
	}
	dir, err := makeTemporaryDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	path := filepath.Join(dir, "output")
	if err := create(path); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // only read

	_ = os.RemoveAll(dir) // a closed pipe kills the process without running deferred calls
	_, err = io.Copy(stdout, file)
	return err
}

func makeTemporaryDir() (string, error) {
	dir, err := os.MkdirTemp("", "dems-")
	if err == nil {
		return dir, nil
	}
	if dir, err := os.MkdirTemp("/dev/shm", "dems-"); err == nil { // the container image has no /tmp
		return dir, nil
	}
	return "", fmt.Errorf("the output needs a temporary file, so set TMPDIR to a writable directory: %w", err)
}
