package load

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"

	"dems"
	"dems/client"
)

// saleCategories are those of every event in a sale. Each has a quota as large as the event's capacity.
var saleCategories = []string{"balcony", "stalls"}

// Sold is the outcome of a sale, warm-up included. Unless a request has failed or was interrupted, there are four
// seats for each order.
type Sold struct {
	Orders uint64 `json:"orders"` // that were acknowledged
	Seats  uint64 `json:"seats"`  // that the events have booked afterwards
}

// sale makes the orders of the mix Sale. Customers take turns by city, so most book outside their home city, where the
// monthly limit applies.
type sale struct {
	cities dems.Cities
	prefix string // of the customers' names; no other run has it
	orders atomic.Uint64
}

func newSale(ctx context.Context, api *client.Client, run string) (*sale, error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return nil, err
	}
	return &sale{cities: registry.Cities, prefix: run + "-"}, nil
}

// offer sets the details of an event that is for sale, and the items of its orders.
func offer(e *event, details *dems.Details) {
	list := ""
	for _, category := range saleCategories {
		e.items = append(e.items, dems.Item{Event: e.key, Seats: seatsOfItem, Category: category})
		list += fmt.Sprintf(",%s=%d", category, dems.MaxCapacity)
	}

	details.Categories, _ = dems.ParseCategories(list[1:])
	details.SeatsPerCustomer = uint32(len(e.items)) * seatsOfItem
}

// order returns the next customer's order of an event.
func (s *sale) order(e *event, customers uint64) dems.Command {
	number, cities := s.orders.Add(1)-1, uint64(len(s.cities))
	customer := dems.UserID{
		City: s.cities[number%cities].City, Role: dems.Customer,
		Name: s.prefix + strconv.FormatUint(number/cities%customers, 10),
	}

	command := dems.Command{Op: dems.PutOrder, By: customer, Customer: customer}
	command.OrderID, command.Items = "order-"+strconv.FormatUint(number, 10), &e.items
	return command
}

// sold asks the events for their booked seats.
func (l *load) sold(ctx context.Context, api *client.Client) (*Sold, error) {
	var seats atomic.Uint64
	err := parallel(ctx, l.events, func(ctx context.Context, e *event) error {
		shown, err := api.As(manager(e.key)).GetEvent(ctx, e.key)
		if err == nil {
			seats.Add(uint64(shown.Event.Booked))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("load: the seats that were sold cannot be counted: %w", err)
	}
	return &Sold{Orders: l.progress().Operations, Seats: seats.Load()}, nil
}
