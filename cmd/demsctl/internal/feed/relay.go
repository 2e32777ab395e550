package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/webhook"
	"dems/cmd/internal/cli"
	"dems/internal/program/input"
	"dems/internal/stored/bookmark"
)

// relay posts changes to a receiver, one at a time.
type relay struct {
	program   *cli.Program
	sender    *webhook.Sender
	partBytes int  // larger changes are sent in parts; 0: only after a 413
	failing   bool // an attempt to send the current change has failed
}

func newRelay(p *cli.Program, url, secretFile string, partBytes int) (*relay, error) {
	secrets, err := webhook.ReadSecrets(secretFile)
	if err != nil {
		return nil, fmt.Errorf("--secret-file: %w", err)
	}

	r := &relay{program: p, partBytes: partBytes}
	r.sender, err = webhook.NewSender(webhook.Config{
		URL: input.URL(url), Secrets: secrets, Timeout: p.Timeout, Failed: r.failed,
	})
	if err != nil {
		return nil, fmt.Errorf("--post: %w", err)
	}

	for _, secret := range secrets {
		if len(secret) < webhook.MinSecretBytes {
			r.log("a secret has only %d bytes; use %d or more", len(secret), webhook.MinSecretBytes)
		}
	}
	return r, nil
}

// deliver posts the changes in page. It advances the cursor after the receiver has accepted each change, and before it
// sends the next. A relay that is killed therefore resends at most one message.
func (r *relay) deliver(ctx context.Context, page *client.ChangePage, place *cursor) error {
	// On the first run, save the starting point before sending anything. Even if the first change is never accepted,
	// the next run can then detect that the history was trimmed, or that the cluster is a different one.
	if place.cluster == "" && len(page.Changes) > 0 {
		start := justBefore(page.Changes[0].ID)
		if place.bookmark != "" {
			start = *place.position
		}
		if err := place.save(ctx, page, start, place.bookmark); err != nil {
			return err
		}
	}

	for i, change := range page.Changes {
		check := bookmark.OfChange(page.Cluster, change.ID, change.Time)
		mark := bookmark.Text(change.ID, check)
		err := r.send(ctx, webhookID(page, change.ID, check, place), mark, page.Lines[i], place)
		if errors.Is(err, webhook.ErrGone) {
			return cli.Failuref(dems.NotFound, "%s responded with 410 Gone, which means that it wants no more "+
				"webhooks. The change %s was not accepted, so the next run will start with it.", r.sender.Receiver(), change.ID)
		}
		if err != nil {
			return cli.Failuref(dems.Indeterminate, "The relay was stopped. The next run will start with the change %s.",
				change.ID)
		}

		if r.failing {
			r.failing = false
			r.log("%s has accepted the change %s", r.sender.Receiver(), change.ID)
		}
		if err := place.save(ctx, page, change.ID, mark); err != nil {
			return err
		}
	}
	return nil
}

// errStartMoved means that the feed has to be read again, from the position that the cursor now has.
var errStartMoved = errors.New("the relay starts at the restore")

// startAtRestore moves a new relay's cursor past the changes that came from a backup, and returns errStartMoved. They
// would have new IDs (see webhookID), so the receiver could not recognise those that it has already processed.
func startAtRestore(ctx context.Context, p *cli.Program, first *client.ChangePage, place *cursor) error {
	fmt.Fprintf(p.Stderr, "demsctl: the cluster was restored from a backup, so the relay starts at the restore, after %s. "+
		"Earlier changes may be undelivered. To send them, stop the relay, delete %s, and start it with --after "+
		"(DEMSCTL_AFTER) and the id of the last change that your receiver has, or with --after 0 for all.\n",
		first.Restored, cli.Printable(place.path))
	return cmp.Or(place.save(ctx, first, first.Restored, ""), errStartMoved)
}

// justBefore returns the position immediately before change. There need not be a change at that position.
func justBefore(change dems.Position) dems.Position {
	if change.Offset == 0 {
		return dems.Position{Index: change.Index - 1, Offset: math.MaxUint32}
	}
	return dems.Position{Index: change.Index, Offset: change.Offset - 1}
}

// webhookID returns the ID by which receivers recognise a change that is sent again. The change is in page, and is the
// next after place. A cluster reuses positions after a restore and after a rollback, so the ID includes the cluster's
// ID and check, the check value of the change's bookmark. It contains no full stop, because that separates the parts of
// the signed text.
func webhookID(page *client.ChangePage, change dems.Position, check string, place *cursor) string {
	id := page.Cluster + "_" + strings.ReplaceAll(change.String(), ".", "_")

	switch from := page.CheckedFrom; {
	// The change is from before the raise to level 11, so it may have been delivered without a check value.
	case from == dems.Position{}, change.Compare(from) < 0:
		return id
	// A relay of version 0.12.0 has run since the raise, and may have sent this change just before it was stopped.
	case !place.checksIDs && place.position.Compare(justBefore(from)) >= 0:
		return id
	}
	return id + "_" + check
}

func (r *relay) failed(id string, cause error, pause time.Duration) {
	r.failing = true
	r.log("%s has not accepted %s: %v; trying again in %v", r.sender.Receiver(), id, cause,
		pause.Round(time.Millisecond))
}

func (r *relay) log(format string, arguments ...any) {
	fmt.Fprintf(r.program.Stderr, "demsctl: %s\n", cli.Printable(fmt.Sprintf(format, arguments...)))
}
