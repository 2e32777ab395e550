package cli

import (
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"time"

	"golang.org/x/term"

	"dems/client"
	"dems/internal/program/input"
)

// Program is one invocation: its input and output, and the global flags.
type Program struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	Colour         bool // standard output is a terminal that shows colours
	Chatty         bool // standard error is a terminal: progress is welcome

	User      string
	Endpoints []string
	Output    string
	Timeout   time.Duration
	Wait      bool
	LogDir    string
	CAFile    string

	AllTickets bool // --tickets of the command that is being done

	Roots     *x509.CertPool    // of --ca-file, once ClientConfig has read it
	Socket    string            // of the front end that the file in DEMS_CONFIG names
	LacksRoot bool              // this machine has such a file, but only root may read it
	Place     string            // in a script, the line that is being done, as errors begin with it
	Shared    *client.Client    // in a shell, the client of all lines
	Transport http.RoundTripper // nil: the network
}

// Variables are the further names that flags have in the environment.
var Variables = map[string][]string{
	"endpoint": {"DEMS_ENDPOINTS", "DEMS_ENDPOINT"}, "user": {"DEMS_USER"}, "log-dir": {"DEMS_LOG_DIR"},
	"ca-file": {"DEMS_CA_FILE"},
}

// Setting returns a variable of the environment that belongs to no flag.
func (p *Program) Setting(name string) string {
	return input.Setting(input.Variable(p.Getenv, name))
}

// IsTerminal reports whether a reader or a writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
