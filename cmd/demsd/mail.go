package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/mail/smtp"
	"dems/internal/program/input"
	"dems/internal/signin"
	"dems/internal/stored/keyfile"
)

// mailFlags are the flags for sending email, which demsd frontend shares with demsd setup.
type mailFlags struct {
	server, passwordFile, caFile, from, privacyURL, rate, signInBudget string
}

// flagSet resets f, and returns the flags that set its fields.
func (f *mailFlags) flagSet() *pflag.FlagSet {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.StringVar(&f.server, "smtp", "",
		"mail server for sign-in codes, tickets and news: smtp://USER@HOST for STARTTLS on port 587, or smtps://USER@HOST "+
			`for TLS on port 465; add :PORT for another port; "" turns email off`)
	set.StringVar(&f.passwordFile, "smtp-password-file", "", "file with the password of the user in --smtp")
	set.StringVar(&f.caFile, "smtp-ca-file", "", "PEM file with additional CA certificates to trust for --smtp")
	set.StringVar(&f.from, "mail-from", "", "sender's address, such as tickets@example.org; required with --smtp")
	set.StringVar(&f.privacyURL, "privacy-url", "", "URL of your privacy notice, linked where guests register and in every email")
	set.StringVar(&f.rate, "mail-rate", "",
		"most emails that this front end sends per minute, such as 30; 10/second and 500/hour also work (default: no limit)")
	set.StringVar(&f.signInBudget, "sign-in-budget", "", fmt.Sprintf("%s (default %d)", signInBudgetHelp, signin.DefaultBudget))
	return set
}

const signInBudgetHelp = "most sign-in emails that this front end sends per day to addresses without an account"

// mailSettings are the parsed mailFlags.
type mailSettings struct {
	client smtp.Config
	mailer mail.Config // without its transport and logger
}

// parse returns the settings for a front end with the given --site-name and --url. It reads no files.
func (f *mailFlags) parse(siteName, siteURL string) (s mailSettings, err error) {
	site, ok := parseLink(siteURL)
	if !ok || site.RawQuery+site.Fragment != "" {
		return s, errors.New("--smtp needs --url for the links in emails, such as --url https://tickets.example.org")
	}
	s.mailer.Site = message.Site{Name: siteName, URL: strings.TrimRight(site.String(), "/")}
	s.client = smtp.Config{PasswordFile: f.passwordFile, CAFile: f.caFile, Hello: site.Hostname()}

	if f.privacyURL != "" {
		privacy, ok := parseLink(f.privacyURL)
		if !ok {
			return s, fmt.Errorf("--privacy-url %q: use a URL such as https://example.org/privacy", f.privacyURL)
		}
		s.mailer.Site.PrivacyURL = privacy.String()
	}
	if s.mailer.PerMinute, ok = parseMailRate(f.rate); !ok {
		return s, fmt.Errorf("--mail-rate %q: use a number of emails per minute, such as 30, or a rate such as 500/hour", f.rate)
	}
	if _, err := f.parseSignInBudget(); err != nil {
		return s, err
	}
	if s.client.Server, err = f.parseServer(); err != nil {
		return s, err
	}

	if f.from == "" {
		return s, errors.New("--smtp needs --mail-from, the sender's address")
	}
	if s.client.From, err = smtp.ParseFrom(f.from); err != nil {
		return s, fmt.Errorf("--mail-from: %w", err)
	}
	s.client.From.Name = cmp.Or(s.client.From.Name, siteName)
	s.mailer.Site.Address = s.client.From.Address
	return s, nil
}

func (f *mailFlags) parseServer() (smtp.Server, error) {
	if f.server == "" { // demsd dev --mail
		return smtp.Server{}, nil
	}

	server, err := smtp.ParseServer(f.server)
	switch {
	case err != nil:
		return server, fmt.Errorf("--smtp: %w", err)
	case server.User != "" && f.passwordFile == "":
		return server, errors.New("--smtp has a user name, so it needs --smtp-password-file")
	case server.User == "" && f.passwordFile != "":
		return server, errors.New(`--smtp has no user name: use smtp://USER@HOST, or pass --smtp-password-file "" to send without a login`)
	}
	return server, nil
}

// check returns an error if the flags are invalid or incomplete. It reads no files.
func (f *mailFlags) check(siteURL string) error {
	switch {
	case f.server != "":
		_, err := f.parse("", siteURL)
		return err
	case *f != mailFlags{}:
		return errors.New("--smtp-password-file, --smtp-ca-file, --mail-from, --mail-rate, --sign-in-budget and --privacy-url need --smtp")
	}
	return nil
}

// checkFiles returns an error if a file that the flags specify can't be used.
func (f *mailFlags) checkFiles() error {
	if f.passwordFile != "" {
		if _, err := readMailPassword(f.passwordFile); err != nil {
			return err
		}
	}
	if f.caFile != "" {
		if _, err := keyfile.ReadCertificates(f.caFile); err != nil {
			return fmt.Errorf("--smtp-ca-file: %w", err)
		}
	}
	return nil
}

func readMailPassword(path string) (string, error) {
	password, err := smtp.ReadPassword(path)
	if err != nil {
		return "", fmt.Errorf("--smtp-password-file: %w", err)
	}
	return password, nil
}

// parseLink parses the URL of a web page. The scheme is optional.
func parseLink(text string) (*url.URL, bool) {
	link, err := url.Parse(input.URL(input.Unquote(text)))
	return link, err == nil && (link.Scheme == "https" || link.Scheme == "http") && link.Hostname() != "" && link.User == nil
}

// parseMailRate converts a rate such as 30 or 500/hour to messages per minute. An empty text gives 0.
func parseMailRate(text string) (perMinute float64, ok bool) {
	periods := map[string]time.Duration{
		"s": time.Second, "sec": time.Second, "second": time.Second,
		"": time.Minute, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hour": time.Hour,
	}
	number, unit, _ := strings.Cut(strings.ToLower(cmp.Or(text, "0")), "/")
	count, err := strconv.ParseUint(input.Trim(number), 10, 32)
	period, isKnown := periods[input.Trim(unit)]
	if err != nil || !isKnown {
		return 0, false
	}
	return float64(count) * 60 / period.Seconds(), true
}

// checkMail validates the front end's mail flags.
func (f *frontEndFlags) checkMail() error {
	if os.Getenv(devMailVariable) != "" {
		return nil // demsd dev sets the flags, and has no server
	}
	return f.mail.check(f.url)
}

// newMailer returns the front end's mailer, or nil if email is off.
func (f *frontEndFlags) newMailer(logger *slog.Logger) (*mail.Mailer, error) {
	devDirectory := os.Getenv(devMailVariable)
	if f.mail.server == "" && devDirectory == "" {
		return nil, nil
	}

	settings, err := f.mail.parse(f.serving.SiteName, f.url)
	if err := cmp.Or(err, f.mail.checkFiles()); err != nil {
		return nil, err
	}
	if settings.mailer.Site.Languages, err = parseLanguages(f.serving.Languages...); err != nil {
		return nil, err
	}
	settings.mailer.Logger = logger
	if devDirectory != "" {
		settings.mailer.Transport = newDevTransport(smtp.Directory{Path: devDirectory, From: settings.client.From})
	} else {
		settings.mailer.Transport = smtp.NewClient(settings.client)
	}
	return mail.New(settings.mailer), nil
}
