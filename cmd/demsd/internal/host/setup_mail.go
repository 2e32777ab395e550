package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"dems/internal/program/input"
)

// SignInBudget is the --sign-in-budget that a server gets when Setup turns its email on.
const SignInBudget = "4000"

const (
	budgetVariable    = "DEMSD_SIGN_IN_BUDGET"
	languagesVariable = "DEMSD_LANGUAGES"
)

// MailOptions is the part of Options that concerns email. The flags themselves are in Options.FrontEnd.
type MailOptions struct {
	// Password and CA are the contents of the files that the operator has passed, or nil. Setup keeps copies, because the
	// originals are usually in a home directory, which the front end cannot read.
	Password, CA []byte

	// Check validates the mail settings in a frontend.conf, without reading the files that they specify.
	Check func(input.EnvFile) error
	// Probe logs in to the mail server of a frontend.conf.
	Probe func(context.Context, input.EnvFile) error
}

// mailCopy is a file in mailDir.
type mailCopy struct {
	variable, path string
	content        []byte // nil keeps the current content
}

func (s *setup) mailCopies() []mailCopy {
	return []mailCopy{
		{"DEMSD_SMTP_PASSWORD_FILE", mailDir + "/password", s.Mail.Password},
		{"DEMSD_SMTP_CA_FILE", mailDir + "/ca.crt", s.Mail.CA},
	}
}

func (c *config) sendsMail() bool { return c.frontEnd.Get("DEMSD_SMTP") != "" }

// addSignInBudget sets SignInBudget in wanted if this run turns email on without a budget. It can't be a default of
// every new file, because the front end rejects a budget without a mail server. A server that already sends mail keeps
// its budget, which may be all that its provider's quota allows.
func (s *setup) addSignInBudget(wanted *config) {
	if wanted.sendsMail() && !s.found.sendsMail() && wanted.frontEnd.Get(budgetVariable) == "" {
		wanted.frontEnd = wanted.frontEnd.With(map[string]string{budgetVariable: SignInBudget})
	}
}

// budgetAdvice returns lines for the summary if the server has SignInBudget, and otherwise "". It does not ask whether
// this run has set the budget, because an earlier one may have been interrupted before its summary.
func (s *setup) budgetAdvice() string {
	if s.wanted.frontEnd.Get(budgetVariable) != SignInBudget {
		return ""
	}
	return "This server sends up to " + SignInBudget + " sign-in emails a day to new addresses, in addition to tickets and news.\n" +
		"Compare that with your mail provider's daily quota. To change it: demsd setup --sign-in-budget NUMBER\n"
}

// isMailStep reports whether this run only changes the settings of a server that is already set up.
func (s *setup) isMailStep() bool { return len(s.Cities) == 0 }

// prepareMailStep checks that the server is set up, and takes the domains from its configuration if none were passed.
func (s *setup) prepareMailStep() error {
	if !s.wasFinished() || s.found.url() == "" || s.has(pendingFile) || s.isEmpty {
		return errors.New("this server is not set up yet, or its data is missing: also pass --domain, --city and --zone")
	}
	if len(s.Domains) == 0 {
		s.Domains = s.found.domains()
	}
	return nil
}

// copyMailFiles writes the copies, and notes which of them have changed.
func (s *setup) copyMailFiles(context.Context) error {
	for _, file := range s.mailCopies() {
		if file.content == nil {
			continue
		}
		if previous, _ := os.ReadFile(s.Root + file.path); !bytes.Equal(previous, file.content) { // it may be missing
			s.newMailFiles = append(s.newMailFiles, file.variable)
		}
		if err := s.installFile(file.path, file.content); err != nil {
			return err
		}
	}
	return nil
}

// removeUnusedMailFiles deletes the copies to which the configuration has stopped referring.
func (s *setup) removeUnusedMailFiles() (err error) {
	for _, file := range s.mailCopies() {
		if value, isPassed := s.FrontEnd[file.variable]; isPassed && value == "" {
			err = errors.Join(err, os.RemoveAll(s.Root+file.path))
		}
	}
	return err
}

// probeMail reports a failure only as a warning, so that an outage of the mail provider can't block a recovery.
func (s *setup) probeMail(ctx context.Context) error {
	err := s.Mail.Probe(ctx, s.wanted.frontEnd)
	if ctx.Err() != nil {
		return errInterrupted
	}
	if err != nil {
		s.warnings += fmt.Sprintf("warning: email cannot be sent yet: %v.\n"+
			"The front end keeps trying. To correct a setting, run demsd setup with only that flag.\n", err)
	}
	return nil
}

// printMailSummary replaces printSummary after the mail step.
func (s *setup) printMailSummary() error {
	state := "Email is off on this server."
	if s.wanted.sendsMail() {
		state = "Email is on. To send yourself a test message: demsctl mail test ADDRESS"
	}
	if codes, isPassed := s.FrontEnd[languagesVariable]; isPassed {
		state += "\nLanguages for guests: " + cmp.Or(codes, "en")
	}
	_, err := fmt.Fprintf(s.Out, "ready: %s\n%s\n%s", s.wanted.url(), state, s.budgetAdvice()+s.notes()+s.warnings)
	return err
}
