package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

func orderCommand(p *cli.Program) *cobra.Command {
	show := operation(p, dems.GetOrder, "show ORDER", "Show an order, with its tickets and their codes", `
  demsctl --user TORC:48213 order show cart-7`, readOrderID)

	var ifHeld bool
	var cancel *cobra.Command
	cancel = operation(p, dems.CancelOrder, "cancel ORDER", "Release a held order, or cancel a booked one", `
  demsctl --user TORC:48213 order cancel cart-8
  demsctl --user TORS:webshop order cancel cart-8 --customer TORC:48213 --if-held`,
		func(c *dems.Command, arguments []string) (err error) {
			c.OnlyHeld = ifHeld
			c.If.Revision, err = readRevision(cancel.Flags(), "order")
			if err != nil {
				return err
			}
			return readOrderID(c, arguments)
		})
	cancel.Flags().BoolVar(&ifHeld, "if-held", false,
		"fail if the order is already booked, so that a late notice of a failed payment cannot cancel a paid order")
	addIfRevision(cancel.Flags(), "order")

	command := &cobra.Command{Use: "order", Short: "Hold or book several seats together as one order", Example: show.Example}
	command.AddCommand(orderPutCommand(p), show, cancel)
	return command
}

func orderPutCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.PutOrder, "put ORDER ITEM...", "Create, update, extend or confirm an order", `
  demsctl --user TORC:48213 order put cart-9 play/TOR:gala/stalls=2 play/TOR:gala/student=1 --hold-seconds 600
  demsctl --user TORS:webshop order put cart-8 play/TOR:gala/stalls=2 play/TOR:hamlet-0115 --customer TORC:48213
  demsctl --user TORC:48213 order put cart-7 play/TOR:gala --seats 3 --category stalls --ticket-types Adult,Adult,Child`,
		func(c *dems.Command, arguments []string) error {
			if err := readOrderID(c, arguments); err != nil {
				return err
			}
			return readOrder(c, arguments[1:], command.Flags())
		})
	command.Long = `Create, update or confirm an order. You describe what the whole order should contain, and the change
is applied either completely or not at all. ORDER is an ID that you choose.

Each ITEM is an event, followed by /CATEGORY if the event has categories, and by =SEATS if you want
more than one seat. Examples are seminar/TORM100519, seminar/TORM100519=2 and
play/TOR:gala/stalls=2. List every item each time, because any item that you omit is removed from
the order.

To hold the seats, or to extend an existing hold, pass --hold-seconds. Without that flag, the
command books the seats: it confirms the order if it was held, and changes its seats if it was
already booked. When you confirm an order, pass --if-revision with the order's revision. Otherwise,
a confirmation that arrives late could book the order again after it has been refunded.

If an event has numbered seats, an item that is already in the order keeps its seats, and a new item
gets the best adjacent seats that are available. To choose the seats, write @PLACES (a list of seat
numbers) instead of =SEATS, such as play/TOR:gala/stalls@Stalls/A/7,Stalls/A/5. To choose the same
seats for every item, for example for a subscription, use --places.

To assign ticket types, pass --ticket-types with one type for each seat, starting with the seats of
the first item. If every item needs the same types, you can list them just once. Leave an entry
empty for a seat that has no type.

If you specify seat numbers, the first type goes to the first seat, and so on. Otherwise, you can
list an item's types in any sequence, and existing tickets keep theirs. To change the type of a
single ticket, use "ticket set-type".

If you omit --ticket-types, existing tickets keep their types. When you reduce an item that has
several types, list the types that you want to keep: --ticket-types Adult,Child. Otherwise the order
fails with ambiguous_tickets, or below feature level 11 loses its newest unused tickets.

With --from-order, a shop or manager can move the seats of another held order into this one, which
deletes the other order. This is useful when a visitor chooses seats first and signs in afterwards.

With --over-limit, a manager can sell more seats than seatsPerCustomer allows, for example to a school
class. It applies only to events in the manager's city. Pass it again whenever the order grows.`

	flags := command.Flags()
	flags.String("hold-seconds", "", "hold the seats for this many `seconds` instead of booking them, "+holdRange)
	flags.String("seats", "", "number of `seats` for each item that has no =SEATS (default 1)")
	flags.String("category", "", "`category` for each item that has no /CATEGORY")
	flags.Var(&commandline.RepeatedFlag{Kind: "list"}, "places",
		"seat `numbers` for each item that has no @PLACES, such as Stalls/A/7,Stalls/A/5")
	flags.Var(&commandline.RepeatedFlag{Kind: "list"}, "ticket-types", "ticket `types` for the seats, such as Adult,Adult,Child")
	addApart(flags)
	flags.String("from-order", "", "take over the seats of this held `order`, such as TORC:guest-7/cart")
	flags.Bool("over-limit", false, "exempt the order from seatsPerCustomer (managers only)")
	flags.Bool("if-absent", false, "fail if the order already exists")
	addIfRevision(flags, "order")
	return command
}

// readOrderID parses the first argument.
func readOrderID(c *dems.Command, arguments []string) error {
	c.OrderID = arguments[0]
	if !dems.ValidOrderID(c.OrderID) {
		return fmt.Errorf("%.80q is not a valid order ID: use 1 to 64 characters from A-Z a-z 0-9 . _ - : |, such "+
			"as cart-7",
			c.OrderID)
	}
	return nil
}

// readOrder parses the items and the flags of order put.
func readOrder(c *dems.Command, words []string, flags *pflag.FlagSet) error {
	defaults, err := readParty(flags)
	if err != nil {
		return err
	}

	if seconds, isGiven := given(flags, "hold-seconds"); isGiven { // an empty value must fail, not book the order
		c.Seconds, err = parseHoldSeconds(seconds)
		if err != nil {
			return fmt.Errorf("--hold-seconds %q: %w", seconds, err)
		}
	}

	c.If, err = readCondition(flags, "order")
	if err != nil {
		return err
	}

	c.OverLimit, _ = flags.GetBool("over-limit") // the flag exists

	if text, isGiven := given(flags, "from-order"); isGiven {
		customer, id, _ := strings.Cut(text, "/")
		user, valid := dems.ParseUserID(customer)
		if !valid || !user.IsCustomer() || !dems.ValidOrderID(id) {
			return fmt.Errorf("--from-order %.160q: specify a customer, a slash and the order ID, such as "+
				"TORC:guest-7/cart", text)
		}
		c.FromOrder = &dems.OrderKey{Customer: user, ID: id}
	}

	items, err := parseItems(words, defaults)
	c.Items = &items
	if text, isGiven := given(flags, "ticket-types"); isGiven && err == nil {
		if err := dealTypes(items, text); err != nil {
			return fmt.Errorf("--ticket-types %.200q: %w", text, err)
		}
	}
	return err
}

// dealTypes distributes the ticket types in text over the seats of items, in order. If every item has exactly as many
// seats as there are types, each item gets the whole list.
func dealTypes(items []dems.Item, text string) error {
	types, valid := dems.ParseTicketTypes(text)
	if !valid || types == "" {
		return errors.New("specify types of up to 32 characters each, such as Adult,Child, or a JSON list, such " +
			"as [\"Child, under 12\",null]")
	}

	names, seats := slices.Collect(types.All()), 0
	for _, item := range items {
		seats += int(item.Seats)
	}
	if !slices.ContainsFunc(items, func(item dems.Item) bool { return int(item.Seats) != len(names) }) {
		names = slices.Repeat(names, len(items))
	}
	if len(names) != seats {
		return fmt.Errorf("that is %s for %s: specify one for each seat", cli.Count(len(names), "type"), cli.Count(seats, "seat"))
	}

	for i := range items {
		items[i].TicketTypes, names = dems.NewTicketTypes(names[:items[i].Seats]...), names[items[i].Seats:]
	}
	return nil
}

// splitItems splits words into items, at spaces and commas. If there is no slash before the first @, all the words are
// one item, such as "TORM100519 seminar". Seat numbers can contain spaces and commas, so everything from an @ to the
// end of its word belongs to one item.
func splitItems(words []string) (texts []string) {
	joined := strings.Join(words, " ")
	if events, _, _ := strings.Cut(joined, "@"); !strings.Contains(events, "/") {
		return []string{joined}
	}

	for _, word := range words {
		items, places, hasPlaces := strings.Cut(word, "@")
		texts = append(texts, strings.FieldsFunc(items, func(r rune) bool { return r == ',' || input.IsSpace(r) })...)
		if hasPlaces { // the first slash comes before the first @, so there is an item
			texts[len(texts)-1] += "@" + places
		}
	}
	return texts
}

// parseItems parses the items of order put.
func parseItems(words []string, defaults dems.Party) (items []dems.Item, err error) {
	if slices.Contains(words, "") { // probably an unset shell variable; ignoring it would drop an item from the order
		return nil, errors.New("an item is empty: specify one, such as play/TOR:gala/stalls=2, or remove it")
	}

	for _, text := range splitItems(words) {
		item, err := parseItem(text, defaults)
		if err != nil {
			return nil, fmt.Errorf("the item %.200q: %w", text, err)
		}
		items = append(items, item)
	}
	return items, nil
}

// parseItem parses TYPE/ID/CATEGORY=SEATS@PLACES, of which all after the ID may be absent.
func parseItem(text string, defaults dems.Party) (item dems.Item, err error) {
	item = dems.Item{Seats: defaults.Seats, Category: defaults.Category, Places: defaults.Places, Apart: defaults.Apart}

	text, places, hasPlaces := strings.Cut(text, "@")
	if hasPlaces {
		item.Seats = 0
		item.Places, err = parsePlaces(places)
		if err != nil {
			return item, err
		}
	}

	text, seats, hasSeats := strings.Cut(text, "=")
	if hasSeats {
		item.Seats, err = parseSeats(seats)
		if err != nil {
			return item, err
		}
	}

	if err := countPlaces(&item.Seats, item.Places); err != nil {
		return item, err
	}
	item.Seats = max(item.Seats, 1)

	parts := strings.SplitN(text, "/", 3)
	if len(parts) == 3 {
		item.Category, err = parseCategory(parts[2])
		if err != nil {
			return item, err
		}
		parts = parts[:2]
	}

	item.Event, err = cli.ParseWholeEvent(parts...)
	return item, err
}

// itemError is the rejection of an order because of one item.
type itemError struct {
	item    dems.Item
	refusal *client.Error
}

func (e *itemError) Error() string {
	return fmt.Sprintf("%s: %s: %s", e.refusal.CodeName(), cli.ItemText(e.item), e.refusal.Detail)
}

func (e *itemError) Unwrap() error { return e.refusal }

// nameItem replaces the index of a rejected item in err with the item itself, in command-line syntax. It returns other
// errors unchanged.
func nameItem(err error, items []dems.Item) error {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || refusal.Item == nil || *refusal.Item < 0 || *refusal.Item >= len(items) {
		return err
	}
	return &itemError{item: items[*refusal.Item], refusal: refusal}
}

// writeOrder prints an order: a line for each held item, or for each ticket.
func writeOrder(page io.Writer, asked *dems.Command, result *client.Result) {
	order := cmp.Or(result.Order, new(dems.OrderBody))
	state := cmp.Or(result.Unknown["/order/state"], order.State.Title(), result.Outcome.Title())
	fmt.Fprintf(page, "%s: order %s for %s%s\n", state, asked.OrderID, asked.Customer, cli.Until(order.Expires))

	for i, item := range order.Items {
		event := cli.EventText(result.Unknown, "/order"+cli.Element("items", i), item.Item().Event)
		if len(item.Tickets) == 0 {
			fmt.Fprintf(page, "  %s\t%s\n", event,
				cli.JoinParts(cli.DescribeSeats(item.Seats, item.Category), cli.DescribePlaces(item.Places),
					cli.DescribeTypes(item.TicketTypes)))
		}

		for _, ticket := range item.Tickets {
			ticket.Category = item.Category
			fmt.Fprintf(page, "  %s\t%s\n", event, ticketCells(&ticket))
		}
		if item.Split {
			fmt.Fprintf(page, "  %s\tthese seats are not side by side\n", event)
		}
	}
	if asked.Op == dems.GetOrder && order.Revision != 0 {
		fmt.Fprintf(page, "  revision: %d\n", order.Revision)
	}
}
