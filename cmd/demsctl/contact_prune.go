package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// pruning erases the contacts that are no longer needed. Its exported fields are the report for -o json.
type pruning struct {
	p      *cli.Program
	api    *client.Client
	before dems.Date
	yes    bool

	DryRun    bool          `json:"dryRun"`
	Customers []dems.UserID `json:"customerIDs"` // those in the preview
	Erased    int           `json:"erased"`
	Spared    int           `json:"spared"` // they were needed again when their turn came
}

func contactPruneCommand(p *cli.Program) *cobra.Command {
	job := &pruning{p: p, Customers: []dems.UserID{}}
	command := &cobra.Command{
		Use:   "prune --before DATE",
		Short: "Erase the contacts that are no longer needed",
		Long: `Erase the contacts, in all cities, that were last written before DATE, unless the customer has unsent
mail, or a booking, hold or waiting-list entry for an event that ends on or after DATE. Only managers
can do this.

The command lists the contacts, and asks for confirmation. Each is checked again as it is erased, so
a customer who has booked in the meantime is spared. With --yes, the list has only IDs, so that the
log of a scheduled job does not keep the names.`,
		Example: "  demsctl --user TORM2345 contact prune --before 2020-01-01 --dry-run",
		RunE: func(command *cobra.Command, _ []string) (err error) {
			if !job.before.Valid() {
				return errors.New("specify the first day to keep, for example --before 2025-08-01")
			}
			if job.api, err = p.ConnectUser(command.Context()); err != nil {
				return err
			}
			return job.run(command.Context())
		},
	}

	flags := command.Flags()
	flags.TextVar(&job.before, "before", job.before, "the first `day` to keep, such as 2025-08-01")
	flags.BoolVar(&job.DryRun, "dry-run", false, "only list the contacts")
	flags.BoolVar(&job.yes, "yes", false, "do not ask for confirmation")
	return command
}

func (j *pruning) run(ctx context.Context) error {
	if err := j.preview(ctx); err != nil {
		return err
	}
	if j.DryRun || len(j.Customers) == 0 {
		return j.report()
	}

	if j.before.String() > time.Now().Format(time.DateOnly) {
		j.p.Note(fmt.Sprintf("%s is in the future, so this can erase guests of upcoming events, who would get no more news", j.before))
	}
	if !j.yes {
		question := fmt.Sprintf("Erase %s? This cannot be undone.", cli.Count(len(j.Customers), "contact"))
		if err := j.p.Confirm(ctx, question); err != nil {
			return err
		}
	}
	return cmp.Or(j.erase(ctx), j.report())
}

// preview lists the contacts, and fills j.Customers.
func (j *pruning) preview(ctx context.Context) error {
	for after := (dems.UserID{}); ; {
		found, err := j.api.PrunableContacts(ctx, j.before, after)
		if err != nil {
			return err
		}

		for i := range found.Contacts {
			contact := &found.Contacts[i]
			after = contact.Customer
			j.Customers = append(j.Customers, contact.Customer)
			if j.yes && !j.DryRun || j.p.NoNames {
				contact.Name, contact.Email = "", ""
			}
		}
		if j.p.Output != "json" {
			err = j.p.EmitText(nil, func(page io.Writer) { writeContacts(page, found.Contacts...) })
		}
		if err != nil || !found.More {
			return err
		}
	}
}

func (j *pruning) erase(ctx context.Context) error {
	for some := range slices.Chunk(j.Customers, dems.MaxPage) {
		writes := make([]dems.ContactWrite, len(some))
		for i, customer := range some {
			writes[i] = dems.ContactWrite{Customer: customer, Erase: true, Before: j.before}
		}

		written, err := j.api.WriteContacts(ctx, writes)
		if err != nil {
			return withoutKey(err)
		}
		for _, result := range written.Results {
			switch result.Code {
			case "", dems.ContactNotFound.String(): // somebody else was faster
				j.Erased++
			case dems.PreconditionFailed.String():
				j.Spared++
			default:
				err = &cli.VerdictError{Objections: []string{fmt.Sprintf("erasing %s failed with %s", result.Customer, result.Code)}}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (j *pruning) report() error {
	return j.p.EmitValue(j, func(page io.Writer) {
		if j.DryRun {
			fmt.Fprintf(page, "Would erase: %s\n", cli.Count(len(j.Customers), "contact"))
			return
		}

		fmt.Fprintf(page, "Erased: %s\n", cli.Count(j.Erased, "contact"))
		if j.Spared > 0 {
			fmt.Fprintf(page, "Spared: %s, needed again since the preview\n", cli.Count(j.Spared, "contact"))
		}
	})
}
