package host

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"dems"
	"dems/access"
	"dems/cmd/demsd/internal/production"
	"dems/internal/program/input"
	"dems/internal/program/safetext"
	"dems/internal/stored/durable"
	"dems/internal/stored/memberfile"
)

// Options are the operator's choices for Setup.
type Options struct {
	Domains      []string          // the first is used in the front end's URL and in the sign-in link
	Cities       production.Cities // empty if only the mail settings change; Domains is then optional
	Manager      dems.UserID       // the manager for whom a sign-in link is printed
	NodeListen   string            // the node's UDP address; ignored if the node is already configured
	FrontEnd     map[string]string // variables to set in frontend.conf; the value "" removes one
	CAFile       string            // root certificates for verifying the HTTPS certificate; "" keeps the current setting
	Mail         MailOptions
	AcceptsTerms bool
	StartOver    bool // start with an empty cluster, although the server has had data before
	NewKeys      bool // replace the cluster CA, the token-signing key, the ACME account and all certificates
	DryRun       bool

	// Confirm asks the operator a yes-or-no question. It returns false if there is no terminal.
	Confirm func(ctx context.Context, question string) bool
}

// setup is the state of one run of Setup. found is the configuration before the run, and wanted is the one to write.
// record describes the cluster that the server already belongs to, if any.
type setup struct {
	*Host
	Options
	found, wanted *config
	record        memberfile.Record
	isEmpty       bool     // the data directory holds no cluster
	startsOver    bool     // the cluster in record is abandoned for a new one
	warnings      string   // printed at the end of the summary
	newMailFiles  []string // the variables whose files in mailDir this run has changed
}

// Setup configures and starts a node and a front end on this machine, turns on backups, and prints a sign-in link for a
// manager. On a server that is already set up, it applies the changes in options.
func (h *Host) Setup(ctx context.Context, options Options) error {
	if !options.DryRun {
		lock, err := h.lockMachine(ctx)
		if err != nil {
			return err
		}
		defer lock.Close()
	}

	found, err := h.readConfig()
	if err != nil {
		return err
	}
	s := &setup{Host: h, Options: options, found: found, record: h.membership(found)}
	if err := s.checkExisting(); err != nil {
		return unchanged(err)
	}
	s.wanted = s.wantedConfig()
	if err := s.Mail.Check(s.wanted.frontEnd); err != nil {
		return unchanged(err)
	}
	if s.DryRun {
		return s.describe()
	}
	if err := s.check(ctx); err != nil {
		return unchanged(err)
	}

	if err := s.perform(ctx, s.steps()); err != nil {
		return fmt.Errorf("%w\nNothing is lost. Fix the cause, and run demsd setup again", err)
	}
	if s.isMailStep() {
		return s.printMailSummary()
	}
	return s.printSummary()
}

func (s *setup) steps() (steps []step) {
	if s.NewKeys {
		steps = append(steps, step{"stop the services, and move all keys aside; every " +
			"sign-in link stops working", s.retireKeys})
	}
	if s.NewKeys || len(s.retiredAccounts()) > 0 {
		steps = append(steps, step{"ask the certificate authority to deactivate the previous ACME account, if " +
			"there is one", s.deactivateAccounts})
	}
	if hook := s.certbotHook(); hook != "" {
		steps = append(steps, step{"copy certbot's certificate, now and at every " +
			"renewal, using the deploy hook " + hook, s.installHook})
	}
	if s.Mail.Password != nil || s.Mail.CA != nil {
		steps = append(steps, step{"copy the files for the mail server to " + mailDir, s.copyMailFiles})
	}

	makeKeys := func(context.Context) error { return s.makeKeys(s.wanted) }
	steps = append(steps, []step{
		{"generate any missing keys in " + authorityDir + " and " + pkiDir, makeKeys},
		{"configure the node and the front end in " + configDir, s.configure},
		{"start both, now and at every boot", s.start},
	}...)
	if s.wanted.sendsMail() {
		steps = append(steps, step{"test the connection to the mail server", s.probeMail})
	}
	if s.isMailStep() {
		return append(steps, step{"wait for " + s.wanted.url(), s.prepareCluster})
	}
	return append(steps, []step{
		{"wait for " + s.wanted.url() + "; on a new server, set the zone " + s.Cities.Zones() + " and no monthly limit, and " +
			"stop sales when an event ends", s.prepareCluster},
		{backupsTitle, s.startJobs},
	}...)
}

// describe prints what a real run would do, for --dry-run.
func (s *setup) describe() error {
	var text strings.Builder
	text.WriteString("This is a dry run, which changes nothing. Setup would:\n")
	text.WriteString("- check the disk, the ports and the domain, and that you have a certificate or accept the " +
		"certificate authority's terms\n")
	for _, step := range s.steps() {
		fmt.Fprintln(&text, "-", step.title)
	}
	if !s.isMailStep() {
		fmt.Fprintf(&text, "- print a link that signs in %s\n", s.Manager)
	}

	show := func(path string, found, wanted input.EnvFile) {
		if found == wanted {
			fmt.Fprintf(&text, "\n%s would stay as it is.\n", path)
		} else {
			fmt.Fprintf(&text, "\n%s would be:\n%s", path, wanted)
		}
	}
	show(nodeConf, s.found.node, s.wanted.node)
	show(frontEndConf, s.found.frontEnd, s.wanted.frontEnd)
	show(clientConf, s.found.client, s.wanted.client)

	_, err := fmt.Fprint(s.Out, text.String())
	return err
}

// retireKeys stops the services, marks the ACME account for deactivation, and moves all keys aside.
func (s *setup) retireKeys(ctx context.Context) error {
	if err := s.systemctl(ctx, "stop", frontEndUnit, nodeUnit); err != nil {
		return err
	}
	if err := s.retireAccount(); err != nil {
		return err
	}
	return s.setKeysAside(s.found)
}

func (s *setup) configure(ctx context.Context) error {
	if err := s.write(nodeConf, 0o644, s.found.node, s.wanted.node); err != nil {
		return err
	}
	if err := s.write(frontEndConf, 0o644, s.found.frontEnd, s.wanted.frontEnd); err != nil {
		return err
	}
	if err := s.removeUnusedMailFiles(); err != nil {
		return err
	}

	// Restart the front end if its configuration has changed, and also after an unfinished setup. In that case, it may
	// be in a long pause after the ACME CA rejected its order, and a restart makes it try again immediately.
	if s.found.frontEnd == s.wanted.frontEnd && len(s.newMailFiles) == 0 && s.wasFinished() {
		return nil
	}
	return s.systemctl(context.WithoutCancel(ctx), "try-restart", frontEndUnit)
}

// wasFinished reports whether an earlier setup got as far as a working front end. Only then does prepareCluster write
// demsctl.conf.
func (s *setup) wasFinished() bool { return s.found.client != "" }

func (s *setup) start(ctx context.Context) error {
	if s.startsOver {
		if err := s.startOver(ctx); err != nil {
			return err
		}
	}
	if err := s.notePending(); err != nil {
		return err
	}
	if err := s.startNode(ctx, s.wanted); err != nil {
		return err
	}
	return s.systemctl(ctx, "enable", "--now", nodeUnit, frontEndUnit)
}

// notePending creates pendingFile if the cluster is new and still needs the production settings (see package
// production), and otherwise removes it. It must run before the node starts, because afterwards a new cluster cannot be
// distinguished from an existing one.
func (s *setup) notePending() error {
	// A server may have joined another cluster after its own setup was interrupted. The pendingFile from that setup
	// must not change the other cluster's settings.
	if !s.isOneOfSeveral() && production.IsPending(s.isEmpty || s.has(pendingFile), s.dataFolder(s.wanted)) {
		return durable.Write(s.Root+pendingFile, 0o644, nil)
	}
	return s.clearPending()
}

func (s *setup) clearPending() error {
	if err := os.RemoveAll(s.Root + pendingFile); err != nil {
		return err
	}
	return durable.SyncFolder(s.Root + configDir)
}

// startOver moves the data aside and deletes the members file, so that the node bootstraps a new cluster. It also stops
// the front end, which would otherwise accept only the previous cluster.
func (s *setup) startOver(ctx context.Context) error {
	if err := s.systemctl(ctx, "stop", frontEndUnit, nodeUnit); err != nil {
		return err
	}
	if _, err := s.setDataAside(ctx, s.dataFolder(s.wanted)); err != nil {
		return err
	}
	return os.Remove(s.Root + membersFile)
}

// prepareCluster waits until the front end serves HTTPS, and applies the production settings if the cluster is new. It
// then writes demsctl.conf, with which root can use demsctl.
func (s *setup) prepareCluster(ctx context.Context) error {
	way := byDomain
	if s.isOneOfSeveral() {
		way = byOwnPort
	}
	api, err := s.connect(s.wanted, way)
	if err != nil {
		return err
	}
	defer api.Close()

	var notes []string
	err = s.await(ctx, frontEndUnit, func(ctx context.Context) (err error) {
		notes, err = production.Prepare(ctx, api, s.Cities, s.has(pendingFile))
		return err
	})
	if err != nil {
		return err
	}
	if err := s.clearPending(); err != nil {
		return err
	}

	for _, note := range notes {
		fmt.Fprintf(s.Out, "  %s\n", note)
	}
	return s.write(clientConf, 0o600, s.found.client, s.wanted.client)
}

// printSummary prints the manager's sign-in link and the next steps.
func (s *setup) printSummary() error {
	signer, err := access.LoadSigner(s.Root + tokenKey)
	if err != nil {
		return err
	}
	token, err := signer.Sign(access.UserIdentity(s.Manager), dems.MaxTokenLifetime)
	if err != nil {
		return err
	}

	_, err = fmt.Fprintf(s.Out, `ready: %[1]s
This link signs in the manager %[2]s for 90 days. Anyone who has it can use it, so share it privately:
  %[1]s/#token=%[3]s
Next: copy the backups and the log to another machine (see %[4]s),
and import your events:
  demsctl --user %[2]s import programme.csv --add-types --ids own
%[5]s`, s.wanted.url(), s.Manager, token, backupPage, s.budgetAdvice()+s.notes()+s.warnings)
	return err
}

func (s *setup) isOneOfSeveral() bool { return len(s.record.Others()) > 0 }

// notes returns a line for the summary in two cases, and otherwise "":
//   - The server has data but had no configuration, as after a purge of the package, so its earlier settings are lost.
//   - The server is one of several, and this run has changed settings that the operator must also change on the others.
func (s *setup) notes() string {
	if s.found.node == "" && !s.isEmpty {
		return "note: this server is using its previous data and keys again. Its previous settings are gone, " +
			"including the command that copies backups.\n"
	}

	var flags []string
	if !slices.Equal(s.found.domains(), s.wanted.domains()) {
		flags = append(flags, "--domain "+strings.Join(s.Domains, ","))
	}
	if s.found.usesACME() != s.wanted.usesACME() && s.AcceptsTerms {
		flags = append(flags, "--acme-accept-terms")
	}
	if s.CAFile != "" && s.CAFile != s.found.client.Get("DEMS_CA_FILE") {
		flags = append(flags, "--ca-file "+safetext.ShellWord(s.CAFile))
	}
	for _, name := range slices.Sorted(maps.Keys(s.FrontEnd)) {
		if s.found.frontEnd.Get(name) != s.wanted.frontEnd.Get(name) || slices.Contains(s.newMailFiles, name) {
			flags = append(flags, asFlag(name, s.FrontEnd[name]))
		}
	}

	if len(flags) == 0 || !s.isOneOfSeveral() {
		return ""
	}
	return fmt.Sprintf("note: each server has its own settings. Also run demsd setup on the servers of %v with: %s\n",
		slices.Sorted(maps.Keys(s.record.Others())), strings.Join(flags, " "))
}

// asFlag returns the flag that sets the variable name to value, as it is typed in a shell.
func asFlag(name, value string) string {
	flag := "--" + strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, "DEMSD_"), "_", "-"))
	if value == "true" || value == "false" { // a Boolean flag does not take the next word as its value
		return flag + "=" + value
	}
	return flag + " " + safetext.ShellWord(value)
}
