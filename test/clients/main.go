// Program clients books a seat with two clients that are generated from openapi.json. The test in
// test/machine makes a copy of this module, generates both there, and runs it:
//
//	go tool oapi-codegen -generate types,client -package oapi -o oapi/client.go openapi.json
//	go tool ogen --config ogen.yml --target ogen --package ogen openapi.json
//	go run . http://127.0.0.1:8080
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"github.com/ogen-go/ogen/ogenerrors"

	"dems/test/clients/oapi"
	"dems/test/clients/ogen"
)

func main() {
	ctx := context.Background()
	if err := bookWithOAPI(ctx, os.Args[1]); err != nil {
		log.Fatal("oapi-codegen: ", err)
	}
	if err := bookWithOgen(ctx, os.Args[1]); err != nil {
		log.Fatal("ogen: ", err)
	}
	if err := editWithOgen(ctx, os.Args[1]); err != nil {
		log.Fatal("ogen: ", err)
	}
	if err := changeOneField(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
	if err := browseAsStranger(ctx, os.Args[1]); err != nil {
		log.Fatal("ogen: ", err)
	}
}

// newOAPI returns the client of oapi-codegen for a user.
func newOAPI(url, user string) (*oapi.ClientWithResponses, error) {
	return oapi.NewClientWithResponses(url, oapi.WithRequestEditorFn(func(_ context.Context, request *http.Request) error {
		request.Header.Set("Dems-User", user)
		return nil
	}))
}

func bookWithOAPI(ctx context.Context, url string) error {
	client, err := newOAPI(url, "MTLC0001")
	if err != nil {
		return err
	}
	body := oapi.BookingRequest{EventType: "seminar", EventID: "TORM100519"}
	answer, err := client.BookEventWithResponse(ctx, "MTLC0001", nil, body)
	if err != nil {
		return err
	}
	if answer.JSON201 == nil {
		return fmt.Errorf("%s: %s", answer.Status(), answer.Body)
	}
	fmt.Println(answer.JSON201.Outcome, answer.JSON201.Booking.EventID, answer.JSON201.Booking.CustomerID)
	return nil
}

// customer is the user of the client of ogen.
type customer string

func (c customer) DemsUser(context.Context, ogen.OperationName) (ogen.DemsUser, error) {
	return ogen.DemsUser{APIKey: string(c)}, nil
}

func (customer) Token(context.Context, ogen.OperationName) (ogen.Token, error) {
	return ogen.Token{}, ogenerrors.ErrSkipClientSecurity
}

func bookWithOgen(ctx context.Context, url string) error {
	client, err := ogen.NewClient(url, customer("OTWC0002"))
	if err != nil {
		return err
	}
	body := &ogen.BookingRequest{EventType: "seminar", EventID: "TORM100519"}
	answer, err := client.BookEvent(ctx, body, ogen.BookEventParams{CustomerID: "OTWC0002"})
	if err != nil {
		return err
	}
	booked, ok := answer.(*ogen.BookingOutcomeHeaders)
	if !ok {
		return fmt.Errorf("%+v", answer)
	}
	fmt.Println(booked.Response.Outcome, booked.Response.Booking.EventID, booked.Response.Booking.CustomerID)
	return nil
}

// editWithOgen sets two details, then clears one of them under the revision of the first answer.
func editWithOgen(ctx context.Context, url string) error {
	client, err := ogen.NewClient(url, customer("TORM0001"))
	if err != nil {
		return err
	}

	parameters := ogen.AddEventParams{EventType: "seminar", EventID: "TORM100519"}
	for _, body := range []*ogen.Capacity{
		{Title: ogen.NewOptNilString("Night Sky"), Venue: ogen.NewOptNilString("Hall 2")},
		{Venue: ogen.OptNilString{Set: true, Null: true}},
	} {
		answer, err := client.AddEvent(ctx, body, parameters)
		if err != nil {
			return err
		}
		updated, ok := answer.(*ogen.EventOutcomeHeaders)
		if !ok {
			return fmt.Errorf("%+v", answer)
		}

		parameters.IfMatch = updated.ETag
		fmt.Printf("%q in %q\n", updated.Response.Event.Title.Value, updated.Response.Event.Venue.Value)
	}
	return nil
}

// browseAsStranger has no credentials. The client of ogen sends nothing unless the document allows that.
func browseAsStranger(ctx context.Context, url string) error {
	client, err := ogen.NewClient(url, customer(""))
	if err != nil {
		return err
	}

	if _, err := client.BrowseEvents(ctx, ogen.BrowseEventsParams{}); err != nil {
		return err
	}
	_, err = client.GetTypes(ctx)
	return err
}
