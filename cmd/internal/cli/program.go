package cli

import (
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"time"

	"golang.org/x/term"

	"dems/client"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

// Program is one invocation: its input and output, and the global flags.
type Program struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	Colour         bool // standard output is a terminal that shows colours
	Chatty         bool // standard error is a terminal, so progress can be shown

	User      string
	Endpoints []string
	Output    string
	Timeout   time.Duration
	Wait      bool
	LogDir    string
	CAFile    string

	AllTickets bool // the current command's --tickets flag
	Names      bool // customers' names and addresses are shown outside a terminal, too
	NoNames    bool // customers are shown only by their IDs, even in a terminal
	Unattended bool // see client.Config.Unattended

	Roots     *x509.CertPool    // the certificates in --ca-file, once ClientConfig has read it
	Socket    string            // the front end's Unix socket, from DEMS_SOCKET in the configuration file
	LacksRoot bool              // MachineConfig could not be read, because that requires root
	Place     string            // in a script, the prefix for errors, such as "line 3: "
	Shared    *client.Client    // in a shell, the client that all commands share
	Transport http.RoundTripper // if not nil, replaces the default HTTP transport
}

// Variables maps flags to the additional environment variables that can set them.
var Variables = map[string][]string{
	"endpoint": {"DEMS_ENDPOINTS", "DEMS_ENDPOINT"}, "user": {"DEMS_USER"}, "log-dir": {"DEMS_LOG_DIR"},
	"ca-file": {"DEMS_CA_FILE"},
}

// Setting returns the value of the environment variable name, for variables that are not read through a flag.
func (p *Program) Setting(name string) string {
	return input.Setting(input.Variable(p.Getenv, name))
}

// ReportingOn returns the Program with which a command reports on the file that it writes to path. If that file takes up
// standard output, the report goes to standard error.
func (p *Program) ReportingOn(path string) *Program {
	if path != commandline.Dash {
		return p
	}

	reporter := *p
	reporter.Stdout = p.Stderr
	return &reporter
}

// IsTerminal reports whether a reader or a writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
