package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/pflag"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/mail/smtp"
	"dems/internal/program/safetext"
)

const (
	// devMailVariable is the environment variable in which demsd dev --mail tells its front ends where to save email.
	devMailVariable = "DEMSD_DEV_MAIL"
	// codesDescriptor is the file descriptor of the pipe through which they return sign-in codes, because their output
	// goes to a log file. It follows that of the data directory's lock in supervisor.inherited.
	codesDescriptor = 4
)

func (d *dev) mailDir() string { return filepath.Join(d.dataDir, "mail") }

// mailEnvironment returns the mail settings for the front end that listens on listen. It clears any that dev has
// inherited, because a development cluster may hold a copy of real guests' addresses.
func (d *dev) mailEnvironment(listen string) (variables []string) {
	new(mailFlags).flagSet().VisitAll(func(flag *pflag.Flag) {
		variables = append(variables, variableOf(flag.Name)+"=")
	})
	if d.mail {
		variables = append(variables, devMailVariable+"="+d.mailDir(), "DEMSD_MAIL_FROM=tickets@dems.invalid", "DEMSD_URL=http://"+listen)
	}
	return variables
}

// showSignInCodes passes a pipe to the children of s, and prints the lines that they write to it. Call stop after they
// have exited.
func (d *dev) showSignInCodes(s *supervisor) (stop func(), err error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	s.inherited = append(s.inherited, writer)
	fmt.Fprintf(d.stderr, "Email is saved in %s instead of being sent. Sign-in codes also appear here.\n", d.mailDir())

	var printing sync.WaitGroup
	printing.Go(func() {
		defer reader.Close()
		for lines := bufio.NewScanner(reader); lines.Scan(); {
			fmt.Fprintln(d.stdout, lines.Text())
		}
	})
	return func() {
		_ = writer.Close()
		printing.Wait()
	}, nil
}

// devTransport saves messages in a directory, and passes sign-in codes to demsd dev.
type devTransport struct {
	smtp.Directory
	codes io.Writer
}

func newDevTransport(directory smtp.Directory) devTransport {
	if os.Getenv(lifelineVariable) == "" { // not a child of demsd dev, so the descriptor could be any file
		return devTransport{directory, io.Discard}
	}
	return devTransport{directory, os.NewFile(codesDescriptor, "sign-in codes")}
}

// Deliver implements mail.Transport.
func (t devTransport) Deliver(ctx context.Context, msg *message.Message) mail.Result {
	result := t.Directory.Deliver(ctx, msg)
	if msg.SignInCode != "" {
		fmt.Fprintf(t.codes, "sign-in code for %s: %s\n", safetext.OneLine(msg.To, safetext.MaxDetailBytes), msg.SignInCode)
	}
	return result
}
