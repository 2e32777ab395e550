package main

import (
	"io"
	"os"

	"github.com/creack/pty"
	"github.com/rogpeppe/go-internal/testscript"
)

// runAtTerminal is "terminal LINE". A shell runs the line, in which $TTY is a terminal. The file "screen" then has all
// that was written there. testscript's own ttyout closes its terminal before it has read the end.
func runAtTerminal(ts *testscript.TestScript, negated bool, arguments []string) {
	if negated || len(arguments) != 1 {
		ts.Fatalf("usage: terminal LINE")
	}
	control, terminal, err := pty.Open()
	ts.Check(err)
	defer control.Close()

	written := make(chan []byte)
	go func() {
		screen, _ := io.ReadAll(control) // it ends with an error once the terminal is closed and everything is read
		written <- screen
	}()

	ts.Setenv("TTY", terminal.Name())
	err = ts.Exec("sh", "-c", arguments[0])
	terminal.Close()
	ts.Check(os.WriteFile(ts.MkAbs("screen"), <-written, 0o600))
	ts.Check(err)
}
