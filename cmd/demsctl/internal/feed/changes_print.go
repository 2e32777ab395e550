package feed

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/field"
)

// changePrinter prints changes.
type changePrinter struct {
	program *cli.Program
	labels  *cli.Labels
	named   map[string]bool // the unknown JSON fields that have already been warned about
}

// print prints a page, a line for each change and for each of its consequences.
func (c *changePrinter) print(ctx context.Context, page *client.ChangePage, _ *cursor) error {
	p := c.program
	if len(page.Changes) == 0 {
		return nil
	}
	if p.Output == "json" {
		return p.Print(string(bytes.Join(page.Lines, []byte("\n"))) + "\n")
	}

	var text strings.Builder
	for i := range page.Changes {
		if c.canDescribe(page.Unknown[i]) {
			change := &page.Changes[i]
			c.relabel(ctx, change)
			writeChange(&text, change, func(category string) string { return c.labels.Name(ctx, change.Event, category) })
		} else {
			writeNewerChange(&text, &page.Changes[i], page.Unknown[i], page.Lines[i])
		}
	}
	return p.Print(cli.Legible(text.String()))
}

// describedMembers are the JSON fields that have to be understood to describe a change correctly.
var describedMembers = []string{
	"op", "by", "customerID", "eventID", "eventType", "newEventID", "newEventType", "oldEventID", "oldEventType",
	"outcome", "reason", "affected", "effects", "to", "holders", "orderID", "order", "orders", "state", "items",
	"dropped",
}

// canDescribe reports whether a change can be described although this version could not decode the values in unknown.
// That is so if none of them is essential. It then warns about each omitted field, once per run.
func (c *changePrinter) canDescribe(unknown client.Unknown) bool {
	var names []string
	for pointer := range unknown {
		name := path.Base(pointer)
		isElement := slices.Contains([]string{"holders", "orders", "items", "dropped"}, path.Base(path.Dir(pointer)))
		if slices.Contains(describedMembers, name) || isElement {
			return false
		}
		if !c.named[name] {
			names = append(names, name)
		}
	}

	if names != nil {
		c.program.WarnNewer("does not show the fields %s; use -o json to see them", cli.SomeOf(slices.Clone(names)))
	}
	for _, name := range names {
		c.named[name] = true
	}
	return true
}

// writeNewerChange prints a change with its JSON in place of a description.
func writeNewerChange(text *strings.Builder, c *dems.Change, unknown client.Unknown, line []byte) {
	fmt.Fprintf(text, "%-12s %s  %-8s  %-13s  %s\n", c.ID, cli.Instant(c.Time), unknown.Text("/by", c.By), c.Name(), line)
}

// writeChange prints c. nameOf returns the label for a category of c's event.
func writeChange(text *strings.Builder, c *dems.Change, nameOf func(string) string) {
	line := fmt.Sprintf("%-12s %s  %-8s  %-13s  %s", c.ID, cli.Instant(c.Time), c.By, c.Name(), changeSubject(c, nameOf))
	fmt.Fprintln(text, strings.TrimRight(line, " "))

	if c.Before != nil {
		fmt.Fprintf(text, "  before: %s\n", describeFormer(c.Before, c.Patch))
	}
	for _, holder := range c.Holders {
		fmt.Fprintf(text, "  %s keeps a seat\n", holder)
	}
	for _, waiting := range c.Waitlist {
		fmt.Fprintf(text, "  %s was on the waiting list\n", waiting)
	}

	if c.Replaced != nil {
		fmt.Fprintf(text, "  ticket %d of %s is void\n", c.Replaced.Number, c.Replaced.Customer)
	}
	for _, r := range c.Regrouped {
		party := cli.DescribeParty(r.Party)
		if !r.Split {
			party += ", side by side"
		}
		fmt.Fprintf(text, "  %s now has %s\n", r.Customer, party)
	}
	for _, order := range c.Orders {
		fmt.Fprintf(text, "  %s\n", describeOrder(&order))
	}
	for _, item := range c.Dropped {
		fmt.Fprintf(text, "  dropped %s\n", cli.ItemText(item))
	}

	if c.Archived != nil {
		fmt.Fprintf(text, "  archived with %s\n", cli.DescribeArchived(c.Archived))
		for _, order := range c.Archived.Orders {
			fmt.Fprintf(text, "  order %s of %s continues without it\n", order.ID, order.Customer)
		}
	}
	for _, affected := range c.Affected {
		fmt.Fprintf(text, "  %s %s", affected.Customer, affected.Outcome)
		if affected.Outcome == dems.Rebooked {
			fmt.Fprintf(text, " to %s", affected.Event)
		}
		fmt.Fprintln(text, cli.Prefixed(", ", cli.JoinParts(cli.DescribeParty(affected.Party),
			cli.DescribeTickets(affected.Tickets), cli.DescribeUsed(affected.Used), cli.DescribeCause(affected.Cause, c.Bookings))))
	}

	cli.WriteMovesOfChange(text, "  %s: %s\n", c)
	for _, effect := range c.Effects {
		fmt.Fprintf(text, "  %s %s %s%s%s (%s)\n", effect.Customer, effect.Outcome, effect.Event,
			cli.Until(effect.Expires), cli.WithParty(effect.Party), effect.Reason)
	}
}

// describeOrder returns an order as a change has left it.
func describeOrder(order *dems.Order) string {
	items := make([]string, len(order.Items))
	for i, item := range order.Items {
		items[i] = cli.ItemText(item.Item)
		if item.TicketTypes != "" {
			items[i] += " (" + cli.DescribeTypes(item.TicketTypes) + ")"
		}
		if item.Split {
			items[i] += " (not side by side)"
		}
	}
	return fmt.Sprintf("order %s is %s%s%s", order.ID, order.State, cli.Until(order.Expires),
		cli.Prefixed(": ", strings.Join(items, " ")))
}

// changeSubject says what c did, and to which event. It returns "" for another customer's operation, whose parameters
// the feed hides.
func changeSubject(c *dems.Change, nameOf func(string) string) string {
	switch {
	case c.Plan != nil && c.Plan.Drawing != nil && c.Plan.Drawing.IsEmpty():
		return fmt.Sprintf("plan %s: %s, without a drawing%s", c.Plan.ID, c.Outcome, cli.Prefixed(", name ", c.Plan.Name))
	case c.Plan != nil:
		return fmt.Sprintf("plan %s: %s%s", c.Plan.ID, c.Outcome, cli.Prefixed(", name ", c.Plan.Name))
	case c.All:
		return fmt.Sprintf("%s: %s, all %d who were inside", c.Event, c.Outcome, c.Inside)
	case c.Event == (dems.EventKey{}) && c.OrderID == "":
		return ""
	}

	subject, party := c.Event.String(), c.Party
	switch {
	case c.Op.Parameters().Has(dems.ParamTicket) && c.Ticket != 0: // after a transfer, the previous holder sees no number
		subject = fmt.Sprintf("ticket %d of %s", c.Ticket, c.Event)
	case c.OrderID != "" && (c.Timed != "" || c.Op.Parameters().Has(dems.ParamOrderID)):
		subject, party = "order "+c.OrderID, dems.Party{}
	case c.Op == dems.AddType:
		subject = c.Event.TypeString()
	case c.Op == dems.SwapEvent:
		subject = fmt.Sprintf("%s to %s", c.OldEvent, c.Event)
	case c.To != dems.EventKey{}:
		subject = fmt.Sprintf("%s to %s", c.Event, c.To)
	}
	if c.Customer.Valid() && c.Customer != c.By {
		subject += " for " + c.Customer.String()
	}
	if c.Outcome != dems.NoOutcome {
		subject += ": " + c.Outcome.String() + cli.Until(c.Expires)
	}
	if c.Timed == dems.ExtendOffer {
		subject += ": offered" + cli.Until(c.Expires)
	}

	if c.Again {
		subject += " again"
	}
	subject += cli.WithParty(party) + cli.Prefixed(", type ", c.TicketType)
	if c.Outside {
		subject += ", now outside"
	}
	if c.Position != 0 {
		subject += fmt.Sprintf(", position %d", c.Position)
	}
	if c.Op == dems.AddEvent {
		subject += fmt.Sprintf(", capacity %d%s", c.Capacity, describePatch(c.Patch, nameOf))
	}
	if c.Title != "" {
		subject += ", title " + c.Title
	}
	if c.Date.Valid() && c.Event.ID.IsOwn() { // a short ID shows its date
		subject += ", date " + c.Date.String()
	}
	return subject + cli.Labelled(c.Label)
}

// describeFormer lists the former values of the dates, times and venue that a patch has changed.
func describeFormer(before *dems.Details, patch *dems.Patch) string {
	var parts []string
	for p := range dems.ParameterSet(field.Parameters).All() {
		if !patch.Changes(p) {
			continue
		}

		isDayOfID := p == dems.ParamDate && !before.Has(p) // an event with a short ID stores none
		after := patch.Details.Appointment()
		if former := before.Text(p); former != after.Text(p) && !isDayOfID {
			parts = append(parts, fmt.Sprintf("%s %s", p, cmp.Or(former, "none")))
		}
	}
	return strings.Join(parts, ", ")
}

// describePatch lists the details that patch changes, each after a comma. For long ones, it only says that they are
// set.
func describePatch(patch *dems.Patch, nameOf func(string) string) (text string) {
	for p := range dems.ParameterSet(field.Parameters).All() {
		if !patch.Changes(p) {
			continue
		}

		value := patch.Details.Text(p)
		switch {
		case value == "":
			value = "cleared"
		case field.Of(p).Long:
			value = "set"
		case p == dems.ParamCategories:
			var quotas []string
			for name, seats := range patch.Details.Categories.All() {
				quotas = append(quotas, fmt.Sprintf("%s=%d", nameOf(name), seats))
			}
			value = strings.Join(quotas, ",")
		}
		text += fmt.Sprintf(", %s %s", p, value)
	}
	return text
}
