package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dems"
	"dems/client"
)

// The steps of a purchase. Each has a page in shop.html.
const (
	picking   = "pick"
	signingIn = "sign-in"
	paying    = "pay"
	served    = "tickets"
)

// cart is the purchase of one browser.
type cart struct {
	step  string
	order order // without a number while nothing is held
}

// items returns what DEMS holds for the cart. That may have other places and types than the buyer has named.
func (c *cart) items() []dems.ItemBody {
	if c.order.number == "" {
		return nil
	}
	return c.order.heldItems
}

// shop sells the places of one event.
type shop struct {
	api        *client.Client
	event      dems.EventBody
	categories map[string]dems.CategoryStyle // of the hall's drawing, if it has one
}

var errNotOnSale = errors.New("the event is not on sale")

// checkOnSale refuses an event that is outside its sales window, or over. Whether DEMS itself still sells one that is
// over depends on its settings.
func (s *shop) checkOnSale(ctx context.Context) error {
	page, err := s.api.Browse(ctx, dems.Browse{ID: s.event.ID, Type: s.event.Type, TypeName: s.event.TypeName, OnSale: true})
	if err == nil && len(page.Events) == 0 {
		return errNotOnSale
	}
	return err
}

// advance takes the form of a cart's step.
func (s *shop) advance(ctx context.Context, c *cart, form url.Values) error {
	switch {
	case form.Get("step") != c.step: // a double click, or an old page
		return nil
	case c.step == served:
		*c = cart{step: picking}
		return nil
	case form.Has("back"):
		c.step = picking
		return nil
	case c.step == picking:
		return s.pick(ctx, c, form.Get("items"))
	case c.step == signingIn:
		return s.signIn(ctx, c, form.Get("name"))
	}
	return s.pay(ctx, c)
}

// pick holds the value of <dems-hall> for a guest without a name. A buyer can send anything, so it checks the event.
func (s *shop) pick(ctx context.Context, c *cart, value string) error {
	var picked []dems.ItemBody
	if err := json.Unmarshal([]byte(value), &picked); err != nil || len(picked) == 0 {
		return errors.New("pick a place first")
	}

	var items []dems.Item
	for _, item := range picked {
		if item.Item().Event != s.event.Key() {
			return errors.New("this shop does not sell that event")
		}
		items = append(items, item.TypedItem())
	}
	if err := s.checkOnSale(ctx); err != nil {
		return err
	}
	return s.holdFor(ctx, c, "guest-"+rand.Text(), items, signingIn)
}

// signIn believes the buyer. A real shop checks a password, and has a customer number in place of the hash.
func (s *shop) signIn(ctx context.Context, c *cart, name string) error {
	name = strings.ToLower(strings.TrimSpace(name))
	if name == "" {
		return errors.New("type your name first")
	}

	var items []dems.Item
	for _, item := range c.items() {
		items = append(items, item.TypedItem())
	}
	return s.holdFor(ctx, c, fmt.Sprintf("web-%.6x", sha256.Sum256([]byte(name))), items, paying)
}

// holdFor replaces the cart's order in one step, so nobody else gets its places in between.
func (s *shop) holdFor(ctx context.Context, c *cart, name string, items []dems.Item, nextStep string) error {
	customer := dems.UserID{City: s.event.City, Role: dems.Customer, Name: name}
	next := order{number: rand.Text(), customer: customer, items: items, holdSeconds: 600, progress: new(progress)}
	if c.order.number != "" {
		next.from = &dems.OrderKey{Customer: c.order.customer, ID: c.order.number}
	}

	err := hold(ctx, s.api, next)
	if errors.Is(err, dems.OrderNotFound) { // the hold has expired, but its places may still be free
		*c = cart{step: picking}
		return s.holdFor(ctx, c, name, items, nextStep)
	}
	if err == nil {
		*c = cart{step: nextStep, order: next}
	}
	return err
}

func (s *shop) pay(ctx context.Context, c *cart) error {
	err := checkout(ctx, s.api, c.order)
	if errors.Is(err, errRefund) {
		*c = cart{step: picking}
	} else if err == nil {
		c.step = served
	}
	return err
}

// seat is a line of a cart, in words for the buyer. A real shop finds its price by the category and the type.
type seat struct{ Place, Category, Type string }

func (s *shop) seatOf(place, category, ticketType string) seat {
	return seat{Place: place, Category: cmp.Or(s.categories[category].Label, category), Type: ticketType}
}

// seatsIn returns a line for each seat that is held for a cart.
func (s *shop) seatsIn(c *cart) (all []seat) {
	for _, item := range c.items() {
		places, types := make([]string, item.Seats), make([]string, item.Seats)
		copy(places, slices.Collect(item.Places.All()))
		copy(types, slices.Collect(item.TicketTypes.All()))
		for i, place := range places {
			all = append(all, s.seatOf(place, item.Category, types[i]))
		}
	}
	return all
}

// ticket is what the buyer shows at the door.
type ticket struct {
	Seat seat
	client.QRCode
}

func (s *shop) tickets(ctx context.Context, o order) (all []ticket, err error) {
	found, err := s.api.GetOrder(ctx, o.customer, o.number)
	if err != nil {
		return nil, err
	}

	var codes []dems.TicketCode
	for _, item := range found.Order.Items {
		for _, t := range item.Tickets {
			all = append(all, ticket{Seat: s.seatOf(t.Place, item.Category, t.TicketType)})
			codes = append(codes, t.Code)
		}
	}

	drawn, err := s.api.QRCodes(ctx, codes...)
	if err != nil {
		return nil, err
	}
	for i, picture := range drawn.QRCodes {
		all[i].QRCode = picture
	}
	return all, nil
}
