package sheets

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
	"dems/internal/mail/news"
)

func exportWaitlistCommand(p *cli.Program, flags *exportFlags) *cobra.Command {
	command := &cobra.Command{
		Use:   "waitlist EVENT",
		Short: "Export a waiting list with names and email addresses",
		Long: `Export an event's waiting list as CSV or xlsx, with one row for each guest. Only managers in the
event's city can do this.

The guests in line have the status "waiting". Those with an offer follow, with the status "pending".`,
		Example: "  demsctl --user TORM2345 export waitlist seminar/TORM100519 --bom > waiting.csv",
	}

	command.RunE = func(command *cobra.Command, arguments []string) error {
		format, err := exportFormat(p, *flags)
		if err != nil {
			return err
		}
		if format == sheet.NDJSON {
			return fmt.Errorf("a waiting list cannot be exported as %s: pass --format csv or --format xlsx", format)
		}

		api, key, err := p.ConnectForEvent(command.Context(), arguments)
		if err != nil {
			return err
		}
		event, guests, err := readWaitingGuests(command.Context(), api, key)
		if err != nil {
			return err
		}
		return sheet.WriteWaitlist(&exportOutput{target: p.Stdout, markDue: flags.mark}, format, &event, guests)
	}
	return command
}

// readWaitingGuests returns an event, and the guests who wait for it or have an offer, with their contacts. It reads the
// offers last, so a guest who gets one in the meantime may be listed twice, but is never missing.
func readWaitingGuests(ctx context.Context, api *client.Client, key dems.EventKey) (dems.EventBody, []*sheet.WaitingGuest, error) {
	event, guests, err := readWaits(ctx, api, key)
	if err != nil {
		return event, nil, err
	}
	offers, err := readOffers(ctx, api, &event)
	if err != nil {
		return event, nil, err
	}
	guests = append(guests, offers...)

	var customers []dems.UserID
	for _, g := range guests {
		customers = append(customers, g.Customer)
	}
	contacts, err := cli.ReadContacts(ctx, api, customers)
	if err != nil {
		return event, nil, err
	}

	for _, g := range guests {
		g.Name = contacts[g.Customer].Name
		g.Email = contacts[g.Customer].Email
	}
	return event, guests, nil
}

func readWaits(ctx context.Context, api *client.Client, key dems.EventKey) (event dems.EventBody, guests []*sheet.WaitingGuest, _ error) {
	for after, more := uint64(0), true; more; more = after != 0 {
		page, err := api.ListWaitlist(ctx, key, after, dems.MaxPage)
		if err != nil {
			return event, nil, err
		}
		event = page.Event
		after = page.Next

		for _, w := range page.Waits {
			guests = append(guests, &sheet.WaitingGuest{Customer: w.Customer, Position: w.Position, Seats: w.Count(), Category: w.Category})
		}
	}
	return event, guests, nil
}

// readOffers returns the guests who have an offer for event. Only a customer's schedule tells an offer from another hold.
func readOffers(ctx context.Context, api *client.Client, event *dems.EventBody) (guests []*sheet.WaitingGuest, _ error) {
	reads, err := schedulesOfHolders(ctx, api, event)
	if err != nil || len(reads) == 0 {
		return nil, err
	}

	for answer, err := range api.Batch(ctx, slices.Values(reads)) {
		if err != nil {
			return nil, err
		}
		schedule, err := answer.Result()
		if err != nil {
			return nil, err
		}

		for _, h := range schedule.Holds {
			if h.Offer && h.Key() == event.Key() {
				guests = append(guests, &sheet.WaitingGuest{Customer: h.Customer, HeldUntil: h.Expires, Seats: h.Count(), Category: h.Category})
			}
		}
	}
	return guests, nil
}

// schedulesOfHolders returns a request for the schedule of each customer whose hold at event may be an offer.
func schedulesOfHolders(ctx context.Context, api *client.Client, event *dems.EventBody) (reads []dems.Command, _ error) {
	if event.Held == 0 {
		return nil, nil
	}

	seen := make(map[dems.UserID]bool)
	err := readSeats(ctx, api, event.Key(), dems.ExportHold, func(seat dems.ExportLine) error {
		if news.MayBeOffer(&event.Details, seat.OrderID) && !seen[seat.Customer] {
			seen[seat.Customer] = true
			reads = append(reads, dems.Command{Op: dems.GetBookingSchedule, Customer: seat.Customer})
		}
		return nil
	})
	return reads, err
}
