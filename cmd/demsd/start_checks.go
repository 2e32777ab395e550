package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"dems/access"
	"dems/frontend"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
	"dems/internal/signin"
	"dems/internal/stored/startcheck"
	"dems/transport"
)

// environmentFileVariable is the environment variable in which the systemd units pass the path of their
// EnvironmentFile, the server's configuration file.
const environmentFileVariable = "DEMSD_ENVIRONMENT_FILE"

// unitVariables repeats the defaults that the systemd units in packaging/ set. If the configuration file overrides one,
// the process never sees the default, but nextEnvironment needs it once the override is deleted.
var unitVariables = map[string]string{
	"DEMSD_DATA_DIR":     "/var/lib/dems",
	"DEMSD_PKI_DIR":      "/etc/dems/pki",
	"DEMSD_MEMBERS_FILE": "/etc/dems/members/members.json",
	"DEMSD_ACME_DIR":     "/var/lib/dems-frontend",
	"DEMSD_BACKUP_STAMP": "/var/lib/dems-backup/succeeded",
	"DEMSD_SOCKET":       "/run/dems-frontend/socket",
}

// serverFlags is implemented by *nodeFlags and *frontEndFlags. F is the implementing type.
type serverFlags[F any] interface {
	// validate returns an error if the server could not be restarted with these flags. running holds the flags that it
	// currently runs with.
	validate(running F) error
	// fileChecks returns a check for everything that the server loads when it starts, apart from its data.
	fileChecks() []startcheck.Check
}

// startChecks returns the checks with which a running server finds out whether it could start again; see package
// startcheck. flags are its current flags. newCommand returns a fresh command and flags struct, for parsing a changed
// configuration file.
func startChecks[F serverFlags[F]](flags F, newCommand func() (*cobra.Command, F)) []startcheck.Check {
	if path := os.Getenv(environmentFileVariable); path != "" {
		return environmentChecks(path, os.Args[1:], flags, newCommand)
	}
	return flags.fileChecks()
}

func (f *nodeFlags) validate(running *nodeFlags) error {
	if err := f.parse(); err != nil {
		return err
	}
	f.Endpoint = running.Endpoint // Validate requires an endpoint, and a check must not open a second one
	if err := f.Validate(); err != nil {
		return err
	}

	if err := errors.Join(checkListen("--listen", "udp", f.listen), checkListen("--metrics-listen", "tcp", f.metricsListen)); err != nil {
		return err
	}

	switch {
	case !isSameDirectory(f.DataDir, running.DataDir): // even a copy would lack the writes since it was taken
		return fmt.Errorf("--data-dir is %s, but the node's data is in %s: change it back, or move the data while the "+
			"node is stopped", f.DataDir, running.DataDir)
	case f.ID != running.ID:
		return fmt.Errorf("--id is %s, but data directory %s belongs to node %s", f.ID, f.DataDir, running.ID)
	}
	return nil
}

func isSameDirectory(a, b string) bool {
	first, _ := os.Stat(a) // after an error, os.SameFile returns false
	second, _ := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || os.SameFile(first, second)
}

func (f *nodeFlags) fileChecks() []startcheck.Check {
	return []startcheck.Check{
		credentialsCheck(f.pkiDir, transport.RoleNode, string(f.ID)),
		{Files: "the token keys (tokens*.pub) in --pki-dir", Load: func() error {
			_, err := f.newVerifier(slog.New(slog.DiscardHandler))
			return err
		}},
	}
}

func (f *nodeFlags) newVerifier(logger *slog.Logger) (*access.Verifier, error) {
	return access.NewVerifier(access.VerifierConfig{Dir: f.pkiDir, Logger: logger})
}

func (f *frontEndFlags) validate(*frontEndFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	if err := errors.Join(checkListen("--listen", "tcp", f.listen), checkListen("--redirect-listen", "tcp", f.redirectListen)); err != nil {
		return err
	}
	if f.redirectListen == f.listen && !strings.HasSuffix(f.listen, ":0") {
		return fmt.Errorf("--listen and --redirect-listen are both %s", f.listen)
	}

	// NewCore validates the rest. The core does nothing until it is run.
	_, err := frontend.NewCore(frontend.Config{
		ID: f.id, Address: input.URL(f.url), Nodes: f.contacts(), Logger: slog.New(slog.DiscardHandler),
		Dial: func(string) frontend.NodeClient { return nil },
	})
	return err
}

// checkListen returns an error if a server could not listen on address, the value of flag. An empty address is valid.
// It does not try the port, which the running server may be using.
func checkListen(flag, network, address string) error {
	if address == "" {
		return nil
	}

	host, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort(network, port)
	}
	if err == nil {
		// Only binding shows whether the host is this machine. A UDP socket on a free port accepts no connections.
		var socket net.PacketConn
		if socket, err = net.ListenPacket("udp", net.JoinHostPort(host, "0")); err == nil {
			err = socket.Close()
		}
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", flag, address, err)
	}
	return nil
}

func (f *frontEndFlags) fileChecks() []startcheck.Check {
	checks := []startcheck.Check{credentialsCheck(f.pkiDir, transport.RoleFrontEnd, f.id)}
	add := func(files string, load func() error) {
		checks = append(checks, startcheck.Check{Files: files, Load: load})
	}

	if f.tlsCert != "" {
		add("the HTTPS certificate and its private key (--tls-cert and --tls-key)", func() error {
			_, err := f.loadWebCertificate()
			return err
		})
	}
	if f.acme.caFile != "" {
		add("the file of --acme-ca", func() error {
			_, err := f.acme.loadRoots()
			return err
		})
	}
	if f.mail.server != "" {
		add("the files of --smtp-password-file and --smtp-ca-file", f.mail.checkFiles)
	}

	if f.noAuthentication {
		add("the token-signing key (tokens.key) in --pki-dir", func() error {
			_, err := loadOperatorSigner(f.pkiDir)
			return err
		})
		return checks
	}

	files := "the token keys (tokens*.pub) in --pki-dir"
	if f.issuers != "" {
		files += ", or the files of --issuers and --issuers-ca-file"
	}
	add(files, func() error {
		_, err := f.newVerifier(nil, &signin.Keys{Dir: f.pkiDir}, slog.New(slog.DiscardHandler)) // it verifies no token, so it needs no cities
		return err
	})
	return checks
}

func credentialsCheck(pkiDir string, role transport.Role, id string) startcheck.Check {
	files := fmt.Sprintf("its cluster certificate (ca.crt, %[1]s.crt and %[1]s.key in --pki-dir)", id)
	return startcheck.Check{Files: files, Load: func() error {
		_, err := transport.LoadCredentials(pkiDir, role, id)
		return err
	}}
}

// environmentChecks is like startChecks for a server that systemd started with the configuration file at path.
// arguments is the server's command line, and running holds its current flags. While the file is unchanged, the checks
// load the files that the current flags specify. Once it has changed, they validate the new flags, and load the files
// that those specify instead.
func environmentChecks[F serverFlags[F]](
	path string, arguments []string, running F, newCommand func() (*cobra.Command, F),
) (checks []startcheck.Check) {
	atStart, _ := input.ReadEnvFile(path) // the check of the file itself, below, reports an error

	for _, check := range running.fileChecks() {
		checks = append(checks, startcheck.Check{Files: check.Files, Load: func() error {
			if text, err := input.ReadFile(path); err == nil && input.EnvFile(text) != atStart {
				return nil // the next start may not need these files
			}
			return check.Load()
		}})
	}

	return append(checks, startcheck.Check{Files: "its configuration file, or a file that is specified there", Load: func() error {
		text, err := input.ReadFile(path)
		switch {
		case errors.Is(err, fs.ErrPermission): // not a problem, because systemd reads the file as root
			return nil
		case err != nil:
			return err
		case input.EnvFile(text) == atStart: // unchanged, so the checks above cover it
			return nil
		}

		command, flags := newCommand()
		if err := checkFlags(command, flags, running, arguments, nextEnvironment(atStart, input.EnvFile(text))); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	}})
}

// nextEnvironment returns a function that works as os.Getenv will at the next start, given that the configuration file
// has changed from atStart to current.
func nextEnvironment(atStart, current input.EnvFile) func(string) string {
	before, now := atStart.Values(), current.Values()
	return func(name string) string {
		if value, isSet := now[name]; isSet {
			return value
		}
		if _, wasSet := before[name]; wasSet {
			// The variable was deleted from the file, but os.Getenv would still return its old value.
			return unitVariables[name]
		}
		return os.Getenv(name)
	}
}

// checkFlags parses arguments and the variables of getenv into flags, as a start of command would. It then validates
// the flags, and loads the files that they specify.
func checkFlags[F serverFlags[F]](command *cobra.Command, flags, running F, arguments []string, getenv func(string) string) error {
	addLogFlags(command)
	command.FParseErrWhitelist.UnknownFlags = true // command lacks the flags that newRootCommand adds
	if err := command.ParseFlags(input.Arguments(arguments)); err != nil {
		return err
	}
	if err := commandline.FromEnvironment(command, "DEMSD_", nil, getenv); err != nil {
		return err
	}
	if _, err := newLogHandler(command, strings.ToLower(command.Flag("log-format").Value.String()), io.Discard); err != nil {
		return err
	}
	if command.PreRunE != nil {
		if err := command.PreRunE(command, nil); err != nil {
			return err
		}
	}
	if err := flags.validate(running); err != nil {
		return err
	}

	for _, check := range flags.fileChecks() {
		if err := check.Load(); err != nil {
			return err
		}
	}
	return nil
}
