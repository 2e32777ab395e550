package sheets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
	"dems/internal/stored/durable"
	"dems/internal/wait"
)

const repeatAdvice = "Run the command again to archive the remaining events."

// ArchiveCommand returns event archive.
func ArchiveCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "archive --before DATE --to FOLDER",
		Short: "Save the guest lists of past events, then delete the events",
		Long: `Archive past events: save their guest lists, then delete the events. The command archives every
event in the manager's city whose last day is before DATE. It skips events that are not over yet: an
event counts as over from 12:00 UTC on the day after its last day. No bookings are moved or
cancelled, but the tickets become permanently invalid.

Each event is first saved as a CSV file in the directory given by --to, with its guests, tickets,
seat numbers and check-ins. Existing files are never overwritten. If an event changes between being
saved and being deleted, for example because of a late sale or scan, the command keeps the event and
exits with status 1. The saved file is then out of date. Run the command again, which saves a new
file and prints its name. It is also safe to interrupt the command and run it again.

The command asks for confirmation first. It also lists any events that have tickets but no
check-ins, because these may have been postponed. If one was, answer no, and correct its date before
you try again. With -o json, each event is printed as one line.`,
		Example: `  demsctl --user TORM2345 event archive --before 2020-01-01 --dry-run
  demsctl --user TORM2345 event archive --before 2020-01-01 --to lists --yes`,
	}

	job, flags := &archiveJob{program: p}, command.Flags()
	flags.TextVar(&job.before, "before", job.before,
		"archive only events that end before this `day`, such as 2031-08-01")
	flags.StringVar(&job.folder, "to", "", "`directory` for the guest lists; it is created if it does not exist")
	flags.BoolVar(&job.dryRun, "dry-run", false, "show what would be archived, without changing anything")
	flags.BoolVar(&job.yes, "yes", false, "do not ask for confirmation")

	command.RunE = func(command *cobra.Command, _ []string) error {
		switch {
		case !job.before.Valid():
			return errors.New("specify the first day to keep, for example --before 2031-08-01")
		case job.folder == "" && !job.dryRun:
			return errors.New("specify a directory for the guest lists, for example --to lists")
		}

		err := job.run(command.Context())
		if err != nil && command.Context().Err() != nil {
			return job.interrupted()
		}
		return err
	}
	return command
}

// archiveJob is one run of event archive.
type archiveJob struct {
	before      dems.Date
	folder      string
	dryRun, yes bool

	program *cli.Program
	api     *client.Client
	meter   *meter
	doubt   string // the message about an event whose archiving has an unknown outcome, or ""
}

// interrupted returns the error for a run that the user interrupted. Unless the output is JSON, it prints the message
// itself, because the usual output, such as "unavailable", would suggest a problem with the cluster.
func (j *archiveJob) interrupted() error {
	failed := &client.Error{Code: dems.Unavailable, Detail: "Interrupted. No guest list was lost. " + repeatAdvice}
	if j.doubt != "" {
		failed = &client.Error{Code: dems.Indeterminate, Detail: "Interrupted. " + j.doubt}
	}

	if j.program.Output == "json" {
		return failed
	}
	j.note("%s", failed.Detail)
	return &cli.LineError{Err: failed}
}

// pastEvent is an event that is archived, or would be. It is a line of the output.
type pastEvent struct {
	key dems.EventKey

	Type    string       `json:"eventType"`
	ID      dems.EventID `json:"eventID"`
	Date    dems.Date    `json:"date"`
	Title   string       `json:"title,omitzero"`
	Tickets uint32       `json:"tickets"`
	Used    uint32       `json:"used"`
	File    string       `json:"file,omitzero"` // a dry run has none
}

func pastEventOf(answer *client.Result) pastEvent {
	e := &answer.Event
	return pastEvent{
		key: e.Key(), Type: e.Key().TypeString(), ID: e.ID, Date: dems.StartOf(e.ID, &e.Details).Date, Title: e.Title,
		Tickets: e.Booked, Used: e.CheckedIn,
	}
}

func (e *pastEvent) String() string {
	tickets := cli.DescribeArchived(&dems.Archived{Tickets: e.Tickets, Used: e.Used})
	return fmt.Sprintf("%s (%s): %s", e.key, cli.JoinParts(e.Date.String(), e.Title), tickets)
}

func (j *archiveJob) run(ctx context.Context) (err error) {
	j.meter = newMeter(j.program)
	defer j.meter.clear()

	if j.api, err = j.program.ConnectUser(ctx); err != nil {
		return err
	}
	if !j.api.User().IsManager() {
		return cli.Failuref(dems.ForbiddenRole, "Only managers can archive events, and only in their own city.")
	}

	if !j.dryRun { // clean up first, in case no event is left to archive
		if err := removeUnfinished(j.folder); err != nil {
			return fmt.Errorf("--to: %w; nothing was archived", err)
		}
	}

	events, err := j.survey(ctx)
	if err != nil {
		return err
	}
	if len(events) == 0 {
		j.program.Note(fmt.Sprintf("%s has no event before %s that is over", j.api.User().City, j.before))
		return nil
	}

	if j.dryRun {
		for i := range events {
			if err := j.print("Would archive", &events[i]); err != nil {
				return err
			}
		}
	}
	if err := j.confirm(ctx, events); err != nil || j.dryRun {
		return err
	}
	return j.archiveAll(ctx, events)
}

// isWanted reports whether event's last day is earlier than --before.
func (j *archiveJob) isWanted(event *dems.EventBody) bool {
	return dems.LastDayOf(event.ID, &event.Details).Compare(j.before) < 0
}

// survey returns the events to archive. The cluster says which are over, since this machine's clock may be wrong.
func (j *archiveJob) survey(ctx context.Context) (events []pastEvent, _ error) {
	keys, err := j.candidates(ctx)
	if err != nil {
		return nil, err
	}

	defer j.meter.clear()
	for i, key := range keys {
		j.meter.bar(i, len(keys), "events checked")
		preview, err := j.api.PreviewRemoval(ctx, key, dems.Archive)
		switch dems.CodeOf(err) {
		case dems.OK:
			events = append(events, pastEventOf(preview))
		case dems.EventNotFound: // it was removed after it was listed
		case dems.NotOver:
			j.note("%s is not over yet, so it is kept", key)
		default:
			return nil, err
		}
	}
	return events, nil
}

// candidates returns the events in the manager's city whose last day is earlier than --before.
func (j *archiveJob) candidates(ctx context.Context) (keys []dems.EventKey, _ error) {
	wait.For(ctx, importer.MaxPageAge) // Browse can lag, so wait until it includes all earlier writes

	wanted := dems.Browse{City: j.api.User().City, Until: j.before, Limit: dems.MaxPage}
	for more := true; more; more = wanted.After != (dems.EventKey{}) {
		page, err := j.api.Browse(ctx, wanted)
		if err != nil {
			return nil, err
		}
		for i := range page.Events {
			if j.isWanted(&page.Events[i]) {
				keys = append(keys, page.Events[i].Key())
			}
		}
		wanted.After = page.Next
	}
	return keys, nil
}

// confirm lists the events that may not have taken place. It then asks for confirmation, unless --yes or --dry-run is
// set.
func (j *archiveJob) confirm(ctx context.Context, events []pastEvent) error {
	tickets := 0
	for i := range events {
		e := &events[i]
		tickets += int(e.Tickets)
		if e.Tickets > 0 && e.Used == 0 {
			j.note("%s; it has no check-ins, so it may only have been postponed", e)
		}
	}

	all := fmt.Sprintf("%s with %s", cli.Count(len(events), "event"), cli.Count(tickets, "ticket"))
	switch {
	case j.dryRun:
		j.note("dry run, nothing was changed; it would archive %s", all)
		return nil
	case j.yes:
		return nil
	}
	return j.program.Confirm(ctx, fmt.Sprintf("Save %s in %s, and then delete them? "+
		"This cannot be undone.", all, j.folder))
}

// archiveAll archives events one by one. It skips those that have changed or been removed, and stops at any other
// error.
func (j *archiveJob) archiveAll(ctx context.Context, events []pastEvent) error {
	if err := durable.MakeFolder(filepath.Clean(j.folder)); err != nil {
		return fmt.Errorf("--to: %w; nothing was archived", err)
	}

	var changed []string
	for i := range events {
		j.meter.bar(i, len(events), "events archived")
		archived, err := j.archive(ctx, events[i].key)
		switch {
		case err == nil:
			err = j.print("Archived", &archived)
		case errors.Is(err, dems.PreconditionFailed), errors.Is(err, dems.NotOver):
			if archived.File != "" { // don't delete the file: another run may be relying on it
				j.note("%s is outdated: %s has changed since it was saved", archived.File, events[i].key)
			}
			changed, err = append(changed, events[i].key.String()), nil
		case errors.Is(err, dems.EventNotFound):
			j.note("%s was removed in the meantime", events[i].key)
			err = nil
		}
		if err != nil {
			return err
		}
	}

	if changed != nil {
		return cli.Failuref(dems.PreconditionFailed, "These events changed after they were saved, so they were "+
			"not archived: %s. Their saved files are outdated. Run the same command again, and keep the new files "+
			"that it reports.",
			cli.SomeOf(changed))
	}
	return nil
}

// archive saves the guest list of the event key, and then deletes the event, provided that the list has not changed.
func (j *archiveJob) archive(ctx context.Context, key dems.EventKey) (pastEvent, error) {
	first, content, err := j.readList(ctx, key)
	if err != nil {
		return pastEvent{}, err
	}

	event := pastEventOf(first)
	name := strings.Join([]string{event.Date.String(), event.Type, strings.ReplaceAll(key.ID.String(), ":", "-")}, "_")
	if event.File, err = saveOnce(j.folder, name, content); err != nil {
		return event, fmt.Errorf("%s was not archived, because its guest list cannot be saved: %w", key, err)
	}

	_, err = j.api.ArchiveEvent(ctx, key, first.Version)
	if failed, ok := errors.AsType[*client.Error](err); ok {
		failed.Key = "" // event archive has no --idempotency-key, so don't advise using it
		if cli.ExitStatus(err) == cli.ExitIndeterminate || failed.Code == dems.NoMajority {
			j.doubt = fmt.Sprintf("It is not known whether %s was archived; its guest list is saved in %s. %s",
				key, event.File, repeatAdvice)
			failed.Detail = j.doubt
		}
	}
	return event, err
}

// readList returns the first page of an event's guest list, and the whole list as CSV. It fails with PreconditionFailed
// if the pages don't all have the same known version, or if the event no longer ends before --before.
func (j *archiveJob) readList(ctx context.Context, key dems.EventKey) (first *client.Result, content []byte, err error) {
	var list *sheet.ArchivedList
	for after, more := uint64(0), true; more; more = after != 0 {
		page, err := j.api.ListBookings(ctx, key, after, dems.MaxPage)
		if err != nil {
			return nil, nil, err
		}
		if first == nil {
			first, list = page, sheet.NewArchivedList(&page.Event)
		}

		switch {
		case page.Unknown != nil:
			return nil, nil, fmt.Errorf("%s was not archived, because this demsctl cannot read all of its guest "+
				"list: use a newer version", key)
		case page.Version == 0, page.Version != first.Version, !j.isWanted(&page.Event):
			return nil, nil, dems.PreconditionFailed
		}
		for i := range page.Bookings {
			list.Add(&page.Bookings[i])
		}
		after = page.Next
	}
	return first, list.Finish(), nil
}

func (j *archiveJob) print(verb string, event *pastEvent) error {
	body, err := json.Marshal(event)
	if err != nil {
		return err
	}

	j.meter.clear()
	return j.program.EmitText(body, func(page io.Writer) {
		fmt.Fprintf(page, "%s: %s%s\n", verb, event, cli.Prefixed(", saved in ", event.File))
	})
}

func (j *archiveJob) note(format string, arguments ...any) {
	j.meter.clear()
	j.program.Note(fmt.Sprintf(format, arguments...))
}
