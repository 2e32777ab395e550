package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"embed"
	"encoding/json/v2"
	"errors"
	"fmt"
	"html/template"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/client"
)

//go:embed shop.html shop.css
var files embed.FS

var page = template.Must(template.ParseFS(files, "shop.html"))

// site serves the pages of a shop.
type site struct {
	shop
	frontEnd string   // as browsers reach it
	visits   sync.Map // a *visit for each cookie; a real shop has them in its database
}

type visit struct {
	mu      sync.Mutex
	cart    cart
	problem error // of the last form, until it is shown
}

// serve runs the web shop.
func serve(address string, endpoints []string, seller dems.UserID, event dems.EventKey) (err error) {
	ctx := context.Background()
	if !event.Valid() {
		if event, err = addPlay(ctx, endpoints); err != nil {
			return fmt.Errorf("adding a play, since there is no -event: %w", err)
		}
		time.Sleep(time.Second) // lists of events are up to that old
	}

	api, err := connect(endpoints, cmp.Or(seller, dems.UserID{City: event.ID.City, Role: dems.Shop, Name: "webshop"}))
	if err != nil {
		return err
	}
	defer api.Close()
	found, err := api.GetEvent(ctx, event)
	if err != nil {
		return err
	}

	s := &site{shop: shop{api: api, event: found.Event}, frontEnd: strings.TrimSuffix(endpoints[0], "/")}
	if found.Event.Plan != "" {
		hall, err := api.GetPlan(ctx, found.Event.Plan)
		if err != nil {
			return err
		}
		if drawing := hall.Plan.Drawing; drawing != nil {
			s.categories = drawing.Categories
		}
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.show)
	mux.HandleFunc("POST /{$}", s.submit)
	mux.Handle("GET /shop.css", http.FileServerFS(files))

	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("the shop is at http://%s\n", listener.Addr())
	server := http.Server{Handler: http.NewCrossOriginProtection().Handler(mux), ReadTimeout: 10 * time.Second}
	return server.Serve(listener)
}

// visitOf returns the visit of a browser, and begins one if there is none. Each lasts a day.
func (s *site) visitOf(w http.ResponseWriter, r *http.Request) *visit {
	if cookie, err := r.Cookie("visit"); err == nil {
		if found, isKnown := s.visits.Load(cookie.Value); isKnown {
			return found.(*visit)
		}
	}

	id, v := rand.Text(), &visit{cart: cart{step: picking}}
	s.visits.Store(id, v)
	time.AfterFunc(24*time.Hour, func() { s.visits.Delete(id) })
	http.SetCookie(w, &http.Cookie{Name: "visit", Value: id, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	return v
}

func (s *site) submit(w http.ResponseWriter, r *http.Request) {
	v := s.visitOf(w, r)
	v.mu.Lock()
	defer v.mu.Unlock()

	// A double click ends the first request. Its step goes on, or the cart would not know of its hold.
	v.problem = r.ParseForm()
	if v.problem == nil {
		v.problem = s.advance(context.WithoutCancel(r.Context()), &v.cart, r.PostForm)
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *site) show(w http.ResponseWriter, r *http.Request) {
	v := s.visitOf(w, r)
	v.mu.Lock()
	defer v.mu.Unlock()

	held, _ := json.Marshal(v.cart.items()) // DEMS has sent them

	var tickets []ticket
	switch {
	case v.cart.step == served:
		tickets, v.problem = s.tickets(r.Context(), v.cart.order)
	case v.cart.step == picking && v.problem == nil:
		v.problem = s.checkOnSale(r.Context())
	}

	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Security-Policy", fmt.Sprintf("default-src 'self'; script-src %[1]s; connect-src %[1]s", s.frontEnd))
	err := page.Execute(w, map[string]any{
		"FrontEnd": s.frontEnd, "Event": &s.event, "Step": v.cart.step, "Held": string(held),
		"Seats": s.seatsIn(&v.cart), "Tickets": tickets, "Problem": explain(v.problem),
	})
	if err != nil {
		log.Print(err)
	}
	v.problem = nil
}

// explain puts a problem in words for the buyer.
func explain(problem error) string {
	var refusal *client.Error
	switch {
	case problem == nil:
		return ""
	case errors.Is(problem, errRefund):
		return "Your places were no longer held, so you get your money back."
	case errors.Is(problem, errNotOnSale):
		return "Tickets for this event are not on sale."
	case errors.Is(problem, dems.PlaceTaken):
		return "Somebody else has just taken one of these places. Pick again."
	case errors.Is(problem, dems.UnknownTicketType):
		return "One of these ticket types is no longer sold. Choose again."
	case errors.Is(problem, dems.TooManySeats):
		return "That is more seats than one customer may have."
	case errors.As(problem, &refusal):
		return refusal.Detail
	}
	return fmt.Sprintf("That did not work: %v.", problem)
}
