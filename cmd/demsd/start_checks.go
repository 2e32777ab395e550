package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"dems/access"
	"dems/internal/program/commandline"
	"dems/internal/program/envfile"
	"dems/internal/program/input"
	"dems/internal/stored/startcheck"
	"dems/transport"
)

// environmentFileVariable has the path of the file from which systemd takes the server's variables.
const environmentFileVariable = "DEMSD_ENVIRONMENT_FILE"

// serverFlags are the flags of a node or a front end.
type serverFlags interface {
	// validate rejects the flags with which the server would not start.
	validate() error
	// fileChecks returns a check for everything that the server loads when it starts, apart from its data.
	fileChecks() []startcheck.Check
}

// startChecks returns the checks of a server that runs with flags. newCommand returns its command, with new flags.
func startChecks[F serverFlags](flags F, newCommand func() (*cobra.Command, F)) []startcheck.Check {
	checks := flags.fileChecks()
	if path := os.Getenv(environmentFileVariable); path != "" {
		checks = append(checks, environmentCheck(path, os.Args[1:], newCommand))
	}
	return checks
}

func (f *nodeFlags) validate() error { return f.parse() }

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

func (f *frontEndFlags) validate() error { return f.check() }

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
		_, err := f.newVerifier(nil, slog.New(slog.DiscardHandler)) // it verifies no token, so it needs no cities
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

// environmentCheck checks the flags that the server would get from the file at path, and the files that those flags
// specify. arguments are those of its command line.
func environmentCheck[F serverFlags](path string, arguments []string, newCommand func() (*cobra.Command, F)) startcheck.Check {
	atStart, _ := envfile.Read(path) // Load reports the error
	return startcheck.Check{Files: "its configuration file, or a file that is specified there", Load: func() error {
		text, err := input.ReadFile(path)
		switch {
		case errors.Is(err, fs.ErrPermission): // systemd reads it as root
			return nil
		case err != nil:
			return err
		case envfile.File(text) == atStart: // the server has started with it, and has checks for its files
			return nil
		}

		before, now := atStart.Values(), envfile.File(text).Values()
		getenv := func(name string) string {
			_, isSet := now[name]
			_, wasSet := before[name]
			if isSet || wasSet { // the environment of this process still has the old value
				return now[name]
			}
			return os.Getenv(name)
		}

		command, flags := newCommand()
		if err := checkFlags(command, flags, arguments, getenv); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	}}
}

// checkFlags fills flags as a start of command would, and loads the files that they specify.
func checkFlags(command *cobra.Command, flags serverFlags, arguments []string, getenv func(string) string) error {
	command.FParseErrWhitelist.UnknownFlags = true // those of the root command
	if err := command.ParseFlags(input.Arguments(arguments)); err != nil {
		return err
	}
	if err := commandline.FromEnvironment(command, "DEMSD_", nil, getenv); err != nil {
		return err
	}
	if command.PreRunE != nil {
		if err := command.PreRunE(command, nil); err != nil {
			return err
		}
	}
	if err := flags.validate(); err != nil {
		return err
	}

	for _, check := range flags.fileChecks() {
		if err := check.Load(); err != nil {
			return err
		}
	}
	return nil
}
