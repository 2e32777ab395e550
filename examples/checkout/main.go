// Command checkout sells seats as a web shop would: it holds an order, takes the payment, books the order,
// and sends the tickets when the change feed has the booking. docs/coding/checkout.md has the same steps in REST.
//
// With -listen it is that web shop, in which buyers pick places on the element <dems-hall>.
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
	listen := flag.String("listen", "", "serve a web shop there, as in 127.0.0.1:3000; without -event it adds a play to sell")
	flag.Parse()

	if *listen != "" {
		log.Fatal(serve(*listen, strings.Split(*endpoints, ","), shop, item.Event))
	}
	if o.number == "" || !o.customer.IsCustomer() || !item.Event.Valid() {
		log.Fatal("give -order, -customer and -event, or -listen")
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

func connect(endpoints []string, user dems.UserID) (*client.Client, error) {
	token, err := client.TokensFromEnvironment(os.Getenv) // demsd dev needs none
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{Endpoints: endpoints, User: user, Token: token})
}

func run(endpoints []string, shop dems.UserID, o order) error {
	api, err := connect(endpoints, shop)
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
