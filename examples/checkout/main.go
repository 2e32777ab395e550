// Command checkout sells seats as a web shop would: it holds an order, takes the payment, books the order,
// and sends the tickets when the change feed has the booking. docs/coding/checkout.md has the same steps in REST.
package main

import (
	"cmp"
	"context"
	"flag"
	"log"
	"os"
	"strings"
	"time"

	"dems"
	"dems/client"
)

func main() {
	log.SetFlags(0)

	o := order{progress: new(progress)}
	var shop dems.UserID
	var item dems.Item
	endpoints := flag.String("endpoint", defaultEndpoints(), "URLs of front ends, with commas between them")
	flag.TextVar(&shop, "shop", shop, "who sells; by default webshop in the event's city, as in TORS:webshop")
	flag.StringVar(&o.number, "order", "", "the shop's order number")
	flag.TextVar(&o.customer, "customer", o.customer, "who buys, as in TORC0001 or TORC:48213")
	flag.TextVar(&item.Event, "event", item.Event, "the event, as in seminar/TORE040331 or play/TOR:hamlet")
	flag.StringVar(&item.Category, "category", "", "the category of the seats, if the event has categories")
	seats := flag.Uint("seats", 1, "how many seats")
	flag.BoolVar(&o.decline, "decline", false, "let the payment fail")
	flag.Parse()

	if o.number == "" || !o.customer.IsCustomer() || !item.Event.Valid() {
		log.Fatal("give -order, -customer and -event")
	}
	if *seats < 1 || *seats > dems.MaxSeats {
		log.Fatalf("-seats is from 1 to %d", dems.MaxSeats)
	}

	item.Seats = uint32(*seats)
	o.items, o.holdSeconds = []dems.Item{item}, 600
	shop = cmp.Or(shop, dems.UserID{City: item.Event.ID.City, Role: dems.Shop, Name: "webshop"})
	if err := run(strings.Split(*endpoints, ","), shop, o); err != nil {
		log.Fatal(err)
	}
}

// defaultEndpoints returns the front ends that demsctl would use.
func defaultEndpoints() string {
	return cmp.Or(os.Getenv("DEMS_ENDPOINTS"), "http://127.0.0.1:8080")
}

func run(endpoints []string, shop dems.UserID, o order) error {
	token, err := client.TokensFromEnvironment(os.Getenv) // demsd dev needs none
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{Endpoints: endpoints, User: shop, Token: token})
	if err != nil {
		return err
	}
	defer api.Close()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if err := checkout(ctx, api, o); err != nil {
		return err
	}
	return sendTickets(ctx, api, o, mail)
}
