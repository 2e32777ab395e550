// Command checkout sells one seat as a web shop would: it holds the seat, takes the payment, books the
// seat, and learns of the booking from the change feed. docs/coding/checkout.md explains it.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"dems"
	"dems/client"
)

// order is what the shop stores before it asks DEMS for anything.
type order struct {
	number   string // unique for the customer; the idempotency keys come from it
	customer dems.UserID
	event    dems.EventKey
	decline  bool // the card is declined
}

func main() {
	log.SetFlags(0)

	var o order
	endpoints := flag.String("endpoint", defaultEndpoints(), "URLs of front ends, with commas between them")
	flag.StringVar(&o.number, "order", "", "the shop's order number")
	flag.TextVar(&o.customer, "customer", o.customer, "who buys, as in TORC0001 or TORC:48213")
	flag.TextVar(&o.event, "event", o.event, "the event, as in seminar/TORE040331 or play/TOR:hamlet")
	flag.BoolVar(&o.decline, "decline", false, "let the payment fail")
	flag.Parse()

	if o.number == "" || !o.customer.IsCustomer() || !o.event.Valid() {
		log.Fatal("give -order, -customer and -event")
	}
	if err := run(strings.Split(*endpoints, ","), o); err != nil {
		log.Fatal(err)
	}
}

// defaultEndpoints returns the front ends that demsctl would use.
func defaultEndpoints() string {
	return cmp.Or(os.Getenv("DEMS_ENDPOINTS"), "http://127.0.0.1:8080")
}

func run(endpoints []string, o order) error {
	token, err := client.TokensFromEnvironment(os.Getenv) // demsd dev needs none
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{Endpoints: endpoints, User: o.customer, Token: token})
	if err != nil {
		return err
	}
	defer api.Close()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if err := checkout(ctx, api, o); err != nil {
		return err
	}
	return sendTicket(ctx, api, o)
}

// command returns a step of an order. Its key makes a repetition return the first answer.
func (o order) command(op dems.Op) dems.Command {
	return dems.Command{Op: op, Customer: o.customer, Event: o.event, Key: o.number + "-" + op.String()}
}

func checkout(ctx context.Context, api *client.Client, o order) error {
	held, err := api.Do(ctx, o.command(dems.HoldSeat))
	if err != nil {
		return fmt.Errorf("no seat: %w", err)
	}
	fmt.Println("held until", held.Hold.Expires.Format(time.RFC3339))

	if err := pay(o); err != nil {
		// The hold would expire anyway. Releasing it gives the seat to the next customer now.
		_, releaseErr := api.Do(ctx, o.command(dems.ReleaseHold))
		return errors.Join(err, releaseErr)
	}
	fmt.Println("paid")

	_, err = api.Do(ctx, o.command(dems.BookEvent))
	switch dems.CodeOf(err) {
	case dems.OK:
		fmt.Println("booked")
		return nil
	case dems.AlreadyBooked, dems.EventFull, dems.SalesClosed, dems.MonthlyLimit, dems.EventNotFound:
		return fmt.Errorf("this order got no seat; refund the payment: %w", err)
	}
	return fmt.Errorf("run this order again: %w", err)
}

// pay stands for the payment provider, which also gets the order number as its idempotency key.
func pay(o order) error {
	if o.decline {
		return errors.New("the card was declined")
	}
	return nil
}

// sendTicket follows the changes until the booking appears. A shop has one such follower for all
// customers, which stores its position.
func sendTicket(ctx context.Context, api *client.Client, o order) error {
	query := client.ChangesQuery{
		Follow: true, Customer: o.customer, Type: o.event.Type, TypeName: o.event.TypeName, ID: o.event.ID,
	}

	for change, err := range api.Changes(ctx, query) {
		if err != nil {
			return err
		}

		if change.Key == o.command(dems.BookEvent).Key {
			fmt.Println("ticket sent for change", change.ID)
			break
		}
	}
	return nil
}
