// Package visit describes what a browser requests while a signed-in customer waits for a sale in the console, and then
// books a seat. TestVisitIsRecorded in test/browser records those requests from Chromium, and fails when the console
// makes different ones. The benchmark of a whole sale in test/compare replays them. The package starts no goroutine.
package visit

import (
	_ "embed"
	"encoding/json/v2"
	"fmt"
	"slices"
)

// These placeholders stand for the parts of a recorded path or body that differ between visits.
const (
	Customer = "{customer}"
	Today    = "{today}"    // a date, such as 2033-05-15
	Bookmark = "{bookmark}" // from the last response of the change feed
	Seat     = "{seat}"
)

// PreferQRCodes is the header with which an order asks for its tickets' QR codes. If the response lacks them, as it does
// when it is replayed, the page plays QRCodeStep.
const PreferQRCodes = "Prefer: qr-codes"

// QRCodeStep fetches the QR code of one ticket. All codes cost the same to draw.
var QRCodeStep = Step{{Requests: []Request{{
	Method: "POST", Path: "/v1/qr-codes", Headers: []string{"Content-Type: application/json"},
	Body: `{"codes":["ABCDEFGHIJKLMNOPQRSTUVWXYA"]}`,
}}}}

// Recording has the API calls of a visit. Files finds the console's files, whose names change with every edit.
type Recording struct {
	// Arrival shows the programme.
	Arrival Step
	// WaitingPoll is repeated until the customer has a booking. It is recorded while other customers are booking.
	WaitingPoll Poll
	// Preparation fetches the seating plan, at a random moment before sales open.
	Preparation Step
	// MapOpening shows the seat map, once sales are open.
	MapOpening Step
	// MapPoll is repeated while the seat map is open, which it is until the ticket is shown.
	MapPoll Poll
	// MapRestsDuringOrder says that MapPoll already stops when the order is sent.
	MapRestsDuringOrder bool
	// Order books one seat that the customer has selected.
	Order Step
	// Confirmation follows the order, and the ticket is shown after its first round. It is empty for a console that
	// shows the ticket from the order's response.
	Confirmation Step
	// BookedPoll replaces WaitingPoll after the order.
	BookedPoll Poll
}

// Step is a sequence of rounds. A round begins when all requests of the previous one have their responses.
type Step []Round

// Round is requests that a browser sends together.
type Round struct {
	PauseMilliseconds int `json:",omitzero"` // before the round
	Requests          []Request
}

// Poll is a step that a page repeats.
type Poll struct {
	IntervalMilliseconds int // from one start to the next, on average
	Step                 Step
}

// Request is one API call. Every call also carries the customer's token.
type Request struct {
	Method, Path string
	// Headers are those that the console sets, as "Name: value". If the value differs between visits, as that of
	// If-None-Match and Idempotency-Key does, there is only the name.
	Headers []string `json:",omitempty"`
	Body    string   `json:",omitempty"`
}

//go:embed recording.json
var recording []byte

// Recorded returns the recording that is checked in.
func Recorded() (Recording, error) { return Parse(recording) }

// Parse decodes recording.json of this commit or an earlier one.
func Parse(text []byte) (r Recording, err error) {
	if err := json.Unmarshal(text, &r, json.RejectUnknownMembers(true)); err != nil {
		return r, fmt.Errorf("read the recorded visit: %w", err)
	}
	return r, nil
}

// OfAccount returns r for a guest who has signed in by email, whose page also reads the guest's name, and gets the
// ticket's QR code with the order. TestAccountVisitIsRecorded in test/browser compares that with the console.
func (r Recording) OfAccount() Recording {
	r.Arrival = slices.Clone(r.Arrival)
	afterIdentity := &r.Arrival[1]
	contact := Request{Method: "GET", Path: "/v1/customers/" + Customer + "/contact?"}
	afterIdentity.Requests = append(slices.Clip(afterIdentity.Requests), contact)

	order := r.Order[0].Requests[0]
	order.Headers = append(slices.Clip(order.Headers), PreferQRCodes)
	r.Order = Step{{Requests: []Request{order}}}

	// The tickets replace the programme, so the page no longer polls the whole list of events.
	events := r.BookedPoll.Step[0].Requests[0]
	events.Path = "/v1/events?limit=1"
	r.BookedPoll.Step = append(Step{{Requests: []Request{events}}}, r.BookedPoll.Step[1:]...)
	return r
}
