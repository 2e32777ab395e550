package feed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/stored/bookmark"
	"dems/internal/wait"
)

// changesFlags holds the flags of demsctl changes.
type changesFlags struct {
	after, city, event       string
	post, cursor, secretFile string
	partBytes                int
	eventType                cli.TypeFlag
	query                    client.ChangesQuery // some flags set its fields directly, and read fills in the others
}

func Command(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "changes",
		Short: "Print or follow the change feed, or relay it as webhooks",
		Long: `Print the change feed: every change that you are allowed to see, in order and exactly once. With -o
json, each change is printed as one line. With --follow, the command keeps printing new changes, and
continues after an outage. To be able to resume later, pass --cursor with the name of a file in
which to save your position. If that file already contains a position, the command continues from
there and ignores --after.

With --post, the command acts as a webhook relay. It signs each change according to the Standard
Webhooks specification, sends it to the URL, and retries until it gets a 2xx response. --timeout
applies to each attempt. If the relay is killed and restarted, it may resend one message, with the
same webhook-id. A change is split into numbered parts if it is larger than --part-bytes, or if the
receiver rejects it with status 413. On a cluster that was restored from a backup, a relay with
neither a saved position nor --after starts at the restore.

If this version of demsctl does not recognise a kind of change, it prints the change as JSON or
relays it unmodified.

The command exits with status 1 if the next change is no longer in the history, or if the cluster
has been restored from a backup or rolled back.`,
		Example: `  demsctl changes
  demsctl changes --city Toronto --after 0 -o json
  demsctl changes --follow --after now --customer MTLC0001
  demsctl changes --follow --post https://shop.example.org/hooks --cursor cursor --secret-file secret`,
	}

	var f changesFlags
	flags := command.Flags()
	flags.BoolVar(&f.query.Follow, "follow", false, "keep printing new changes until interrupted")
	flags.StringVar(&f.after, "after", "",
		"start after this change `ID` (such as 812.17) or bookmark; pass now for new changes only (default: start "+
			"at the oldest available change)")
	flags.StringVar(&f.city, "city", "", "only changes to events in this `city`, such as TOR or Toronto")
	flags.Var(&f.eventType, "type", "only changes to events of this `type`")
	flags.StringVar(&f.event, "event", "", "only changes to this `event`, such as play/TOR:hamlet-0115 or TORM100519")
	flags.TextVar(&f.query.Customer, "customer", f.query.Customer, "only changes to this `customer`'s seats")
	flags.Func("op", "only the changes of this `operation`, such as removeEvent", func(name string) error {
		f.query.Op, _ = dems.ParseOp(name)
		if !f.query.Op.Mutates() {
			return errors.New("pass the name of an operation that writes, such as removeEvent")
		}
		return nil
	})
	flags.StringVar(&f.cursor, "cursor", "", "save the position in this `file`, and resume from it on the next run")
	flags.StringVar(&f.post, "post", "", "send each change to this `URL`; requires --cursor and --secret-file")
	flags.StringVar(&f.secretFile, "secret-file", "",
		"`file` containing the webhook signing secret: whsec_ followed by base64")
	flags.IntVar(&f.partBytes, "part-bytes", 0,
		"with --post: split large changes into parts of at most this many `bytes` (default: split only after a "+
			"413 response)")

	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := f.read(command); err != nil {
			return err
		}

		err := runChanges(p, command.Context(), &f)
		if f.query.Follow && command.Context().Err() != nil && cli.Passes(err) {
			return nil
		}
		return err
	}
	return command
}

// read checks the flags and fills in f.query, except for the city, which may have to be looked up in the cluster.
func (f *changesFlags) read(command *cobra.Command) error {
	for _, name := range []string{"after", "city", "event", "cursor", "post", "secret-file"} {
		if flag := command.Flags().Lookup(name); flag.Changed && flag.Value.String() == "" {
			return fmt.Errorf("--%s is empty: pass a value, or omit the flag", name)
		}
	}

	switch {
	case f.post != "" && (f.cursor == "" || f.secretFile == ""):
		return errors.New("--post requires --cursor (a file that saves the relay's position) and --secret-file " +
			"(the signing secret)")
	case f.post == "" && f.secretFile != "":
		return errors.New("--secret-file is only for a webhook relay: specify the receiver's URL with --post")
	case f.post == "" && f.partBytes != 0:
		return errors.New("--part-bytes is only for a webhook relay: specify the receiver's URL with --post")
	case f.partBytes != 0 && f.partBytes < minPartBytes:
		return fmt.Errorf("--part-bytes %d: use a number of at least %d, such as 65536", f.partBytes, minPartBytes)
	}

	f.query.FromNow = strings.EqualFold(f.after, "now")
	if f.after != "" && !f.query.FromNow {
		position, check, ok := bookmark.Parse(f.after)
		if !ok {
			return fmt.Errorf("--after %q: use a change ID such as 812.17, or 0, or now", f.after)
		}
		f.query.After = &position
		if check != "" {
			f.query.Bookmark = bookmark.Text(position, check)
		}
	}

	filter, err := f.eventType.Filter(f.event)
	f.query.Type = filter.Type
	f.query.TypeName = filter.TypeName
	f.query.ID = filter.ID
	return err
}

// connect returns the client for f. A relay declares itself unattended, so that the cluster status warns before its
// token expires, whatever its role.
func connect(p *cli.Program, f *changesFlags) (*client.Client, error) {
	if f.post == "" {
		return p.Connect()
	}
	config, err := p.ClientConfig()
	if err != nil {
		return nil, err
	}
	config.Unattended = true
	return client.New(config)
}

// runChanges prints or relays the changes, and moves the cursor past them.
func runChanges(p *cli.Program, ctx context.Context, f *changesFlags) (err error) {
	printer := &changePrinter{program: p, named: map[string]bool{}}
	deliver := printer.print
	if f.post != "" {
		r, err := newRelay(p, f.post, f.secretFile, f.partBytes)
		if err != nil {
			return err
		}
		deliver = r.deliver
	}

	faults := &localFaults{log: p.Stderr}
	var place *cursor
	if f.cursor != "" {
		place, err = faults.openCursor(ctx, f)
		if err != nil {
			return fmt.Errorf("--cursor: %w", err)
		}
		defer place.close()
	}

	api, err := connect(p, f)
	if err != nil {
		return err
	}
	defer api.Close()
	printer.labels = cli.NewLabels(api)

	query, err := changesQuery(p, ctx, api, f, place)
	if err != nil {
		return err
	}

	begun := false
	take := func(page *client.ChangePage) error {
		if f.post != "" && query.After == nil && page.Restored != (dems.Position{}) {
			query.After, query.Cluster = &page.Restored, page.Cluster
			return startAtRestore(ctx, p, page, place)
		}
		if err := deliver(ctx, page, place); err != nil {
			return err
		}

		begun = true
		query.After = &page.Position
		query.Cluster = page.Cluster
		query.Bookmark = page.Bookmark
		// The page's position is also past the changes that the filters excluded. Saving it means that trimming those
		// from the history cannot cause history_gone on the next run.
		return place.save(ctx, page, page.Position, page.Bookmark)
	}

	for {
		err := eachPage(ctx, api, query, take)
		if errors.Is(err, errStartMoved) {
			continue
		}
		if !begun || !query.Follow || !lacksToken(err) {
			return err
		}
		if !faults.outlast(ctx, err) {
			return nil
		}
	}
}

func eachPage(
	ctx context.Context, api *client.Client, query client.ChangesQuery, take func(*client.ChangePage) error,
) error {
	for page, err := range api.ChangePages(ctx, query) {
		if err == nil {
			err = take(page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changesQuery completes f.query with the city, and with the position saved in place, which may be nil.
func changesQuery(p *cli.Program,
	ctx context.Context, api *client.Client, f *changesFlags, place *cursor,
) (query client.ChangesQuery, err error) {
	query = f.query
	if place != nil && place.position != nil {
		query.After = place.position
		query.Cluster = place.cluster
		query.Bookmark = place.bookmark
		if f.after != "" {
			p.Note(fmt.Sprintf("resuming after %s, the position in the cursor file; --after is ignored.", query.After))
		}
	}
	// Start the cursor at the bookmark from --after, so that a relay saves it before sending its first change.
	if place != nil && place.position == nil && query.Bookmark != "" {
		place.position, place.bookmark = query.After, query.Bookmark
	}
	if place != nil && place.blank { // it may have been emptied by accident
		p.Note(fmt.Sprintf("%s contains no position, so this is treated as a first run.", f.cursor))
	}

	if f.city == "" {
		return query, nil
	}
	for {
		query.City, err = cli.FindCity(ctx, api, f.city)
		if err == nil || !query.Follow || !cli.Passes(err) || !wait.For(ctx, time.Second) {
			return query, err
		}
	}
}
