package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems/internal/mail"
	"dems/internal/mail/smtp"
	"dems/internal/program/input"
	"dems/internal/stored/keyfile"
)

// isMailStep reports whether command changes the settings for mail, for the guests who sign in with it, or for their
// languages, on a server that is already set up. It then needs no domain, cities or zones.
func isMailStep(command *cobra.Command) bool {
	flags := new(mailFlags).flagSet()
	flags.AddFlagSet(new(accountFlags).flagSet())

	hasMailFlag := command.Flags().Changed("languages")
	flags.VisitAll(func(flag *pflag.Flag) {
		hasMailFlag = hasMailFlag || command.Flags().Changed(flag.Name)
	})
	return hasMailFlag && !slices.ContainsFunc([]string{"city", "zone", "manager", "start-over", "new-keys"}, command.Flags().Changed)
}

// parseMail sets f.Mail. If --smtp is empty, it also removes the other mail settings.
func (f *setupFlags) parseMail() error {
	f.Mail.Check, f.Mail.Probe = checkMailSettings, probeMailServer

	given := f.frontEnd.mail
	if f.forwarded.Changed("smtp") && given.server == "" {
		new(mailFlags).flagSet().VisitAll(func(flag *pflag.Flag) { f.FrontEnd[variableOf(flag.Name)] = "" })
		return given.check("") // beside other mail flags, an empty value is more likely an unset shell variable
	}

	if given.passwordFile != "" {
		password, err := readMailPassword(given.passwordFile) // only once, because it may be a pipe
		if err != nil {
			return err
		}
		f.Mail.Password = []byte(password + "\n")
	}
	if given.caFile != "" {
		_, err := keyfile.ReadCertificates(given.caFile)
		if err == nil {
			f.Mail.CA, err = keyfile.ReadPEM(given.caFile)
		}
		if err != nil {
			return fmt.Errorf("--smtp-ca-file: %w", err)
		}
	}
	return nil
}

// mailFlagsIn returns the mail flags in a front end's configuration file.
func mailFlagsIn(conf input.EnvFile) *mailFlags {
	var flags mailFlags
	flags.flagSet().VisitAll(func(flag *pflag.Flag) {
		_ = flag.Value.Set(conf.Get(variableOf(flag.Name))) // a string flag accepts any value
	})
	return &flags
}

func checkMailSettings(conf input.EnvFile) error {
	if err := mailFlagsIn(conf).check(conf.Get("DEMSD_URL")); err != nil {
		return usageError{err}
	}
	return nil
}

func probeMailServer(ctx context.Context, conf input.EnvFile) error {
	settings, err := mailFlagsIn(conf).parse("", conf.Get("DEMSD_URL"))
	if err != nil {
		return err
	}

	client := smtp.NewClient(settings.client)
	defer client.CloseIdle()
	if result := client.Probe(ctx); result.Outcome != mail.Delivered {
		return errors.New(result.String())
	}
	return nil
}
