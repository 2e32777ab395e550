//go:build linux

package browser

import (
	"fmt"
	"net/http"
)

// writingForm describes a form of the console that changes data, for TestUnknownOutcomes: how a user gets to it, and
// sends it.
type writingForm struct {
	name  string
	user  string
	view  string              // the page's address after the #
	stage func(*consoleProxy) // adds the data that the form needs

	// route selects the controls that lead to the form, and ends with the button that sends it.
	route []string

	// fields returns values by selector. The user's edits change n, which is from 1 to 4.
	fields func(n int) map[string]string

	repeats bool // the user can send it again for a new purpose, such as a second sale
	isShort bool // it is played in every run, and not only with testscale.Full
}

const (
	otherConcert = "seminar/TOR:encore"
	concertRow   = `.ev[data-key="` + concert + `"] `
	concertEntry = `.entry[value="` + concert + `"]`
	clerk        = "TORM0001"
)

// concerts returns a function that adds two concerts, sets the fields in more on the first, and runs the steps in then.
func concerts(more eventFields, then ...func(*consoleProxy)) func(*consoleProxy) {
	return func(p *consoleProxy) {
		for _, event := range []string{concert, otherConcert} {
			p.putEvent(event, eventFields{"title": "Concert", "date": "2033-05-20", "capacity": 90, "seatsPerCustomer": 40})
		}
		if more != nil {
			p.putEvent(concert, more)
		}
		for _, step := range then {
			step(p)
		}
	}
}

// stageConcerts adds the two concerts right away.
func (p *consoleProxy) stageConcerts(more eventFields, then ...func(*consoleProxy)) {
	stage := concerts(more, then...)
	stage(p)
}

// These are steps for concerts. The console treats a held order whose ID begins with "console-" as its cart.

func withBooking(p *consoleProxy)      { p.book(visitor, concert) }
func withOrder(p *consoleProxy)        { p.bookOrder(visitor, "web-1", orderItem(concert, 2, noCategory)) }
func withCart(p *consoleProxy)         { p.holdOrder(visitor, "console-1", orderItem(concert, 2, noCategory)) }
func withOtherBooking(p *consoleProxy) { p.book("TORC:bob", concert) }

// withOffer follows withOtherBooking, and makes the cluster offer Bob's seat to the visitor.
func withOffer(p *consoleProxy) {
	p.joinWaitingList(visitor, concert)
	p.cancelBooking("TORC:bob", concert)
}

func withSeatingPlan(p *consoleProxy) {
	p.mustSend(clerk, http.MethodPut, "/v1/plans/TOR:main", `{"rows":[{"row":"A","places":"1-8"}]}`)
	p.putEvent(concert, eventFields{"plan": "TOR:main", "capacity": 8})
}

// numberField returns a writingForm.fields that puts n into the field at selector, and fills other fields as fixedFields
// does.
func numberField(selector string, pairs ...string) func(int) map[string]string {
	return func(n int) map[string]string {
		fields := fixedFields(pairs...)(n)
		fields[selector] = fmt.Sprint(n)
		return fields
	}
}

// fixedFields returns a writingForm.fields that ignores n. pairs alternates between selectors and values.
func fixedFields(pairs ...string) func(int) map[string]string {
	return func(int) map[string]string {
		fields := map[string]string{}
		for i := 0; i < len(pairs); i += 2 {
			fields[pairs[i]] = pairs[i+1]
		}
		return fields
	}
}

func visitorForms() []writingForm {
	types := []string{"Adult", "Child"}
	choose := []string{concertRow + "[data-do=book]", ".chooser .main"} // opens the form for seats, and submits it
	forms := []writingForm{
		{name: "one seat", stage: concerts(eventFields{"seatsPerCustomer": 1}), route: choose[:1]}, // the first click books
		{name: "several seats", stage: concerts(nil), route: choose, fields: numberField(partySizeField), repeats: true, isShort: true},
		{
			name: "ticket types", stage: concerts(eventFields{"ticketTypes": types}), route: choose,
			fields: numberField(".chooser [data-type=Child]"), repeats: true,
		},
		{
			name: "new cart", stage: concerts(nil), fields: numberField(partySizeField), isShort: true,
			route: []string{
				concertRow + ":is([data-do=book], [data-do=collect])",
				".chooser .do button:nth-last-of-type(2)", // "Add to order", whether or not there is one yet
			},
		},
		{name: "seat in the cart", stage: concerts(nil, withCart), route: []string{"[data-do=oneMore]"}, repeats: true},
		{name: "booking of the cart", stage: concerts(nil, withCart), route: []string{"[data-do=confirmOrder]"}},
		{name: "release of the cart", stage: concerts(nil, withCart), route: []string{"[data-do=dropOrder]", "[data-do=confirm]"}},
		{
			name: "waiting list", stage: concerts(eventFields{"capacity": 1, "seatsPerCustomer": 1}, withOtherBooking),
			route: []string{"[data-do=join]"},
		},
		{
			name:  "offer",
			stage: concerts(eventFields{"capacity": 1, "offerSeconds": 3600, "ticketTypes": types}, withOtherBooking, withOffer),
			route: []string{"[data-do=take]"}, fields: fixedFields(".held-types [data-type=Adult]", "1"), isShort: true,
		},
		{name: "cancellation", stage: concerts(nil, withBooking), route: []string{"[data-do=cancel]", "[data-do=give]"}},
		{
			name: "swap", stage: concerts(nil, withBooking),
			route: []string{"[data-do=swap]", `main:has(.swapbar) .ev [data-do=book]`},
		},
		{
			name: "new code", stage: concerts(nil, withBooking),
			route: []string{"[data-do=tickets]", "[data-do=replaceTicket]", "[data-do=confirm]"},
		},
	}
	for i := range forms {
		forms[i].user, forms[i].view = visitor, "events"
	}
	return forms
}

func managerForms() []writingForm {
	sell := []string{concertEntry, "[data-do=counter]", "[data-do=nextSale]", "[data-key=sell] .main"}
	// If the name matches a known guest, the clerk has to select one of the matches before selling.
	sellByName := []string{
		concertEntry, "[data-do=counter]", "[data-do=nextSale]", ".matches input", "form:not(:has(.matches :invalid)) [data-key=sell] .main",
	}
	guest := func(more ...string) []string { return append([]string{concertEntry, ".people .guest"}, more...) }
	seatMap := func(more ...string) []string { return append([]string{concertEntry, "[data-do=places]"}, more...) }
	forms := []writingForm{
		{name: "walk-in", stage: concerts(nil), route: sell, fields: numberField(counterSeatsField), repeats: true, isShort: true},
		{
			name: "named sale", stage: concerts(nil), route: sellByName,
			fields: numberField(counterSeatsField, "#buyer", "Zoë Smith"), repeats: true,
		},
		{
			name: "new event", stage: concerts(nil), route: []string{".title [data-do=add]", "[data-submit=create] .submit .main"},
			fields: func(n int) map[string]string {
				return map[string]string{"#title": fmt.Sprint("Recital ", n), "#seats": "9"}
			},
		},
		{
			name: "number of seats", stage: concerts(nil), fields: numberField("#seats"), isShort: true,
			route: []string{concertEntry, "[data-submit=save] [data-key=save]"},
		},
		{
			name: "removal", stage: concerts(nil, withBooking), fields: fixedFields("#target", clustersChoice),
			route: []string{concertEntry, "[data-do=removal]", "[name=fate][value=rebook]", "[data-do=remove]:enabled", "[data-do=confirm]"},
		},
		{name: "refund", stage: concerts(nil, withOrder), route: guest(".lines [data-do=ask]", "[data-do=confirm]")},
		{
			name: "transfer", stage: concerts(nil, withOrder), fields: fixedFields("#receiver", "bob"),
			route: guest("[data-do=transfer]", "[data-submit=passOn] .main"),
		},
		{
			name: "type of a ticket", stage: concerts(eventFields{"ticketTypes": []string{"Adult", "Child"}}, withOrder),
			route: guest("[data-do=retype]", "[data-submit=saveType] .main"), fields: fixedFields("#newType", "Child"),
		},
		{
			name: "blocked seat", stage: concerts(nil, withSeatingPlan),
			route: seatMap(seatMapArea+" button.is-free", ".panel:has(.is-chosen) [data-do=block]"),
		},
		{
			name: "other seat", stage: concerts(nil, withSeatingPlan, withBooking),
			// Select a guest's seat, click Move, select a free seat while the note on that guest (.sitter) is open, and
			// confirm.
			route: seatMap(seatMapArea+" button.is-taken", "[data-do=move]",
				".panel:has(.sitter):not(:has([data-do=move])) .floor button.is-free", "[data-do=reseat]"),
		},
		{
			name: "event type", stage: concerts(nil), fields: fixedFields("#typeLabel", "Opera"),
			route: []string{"[data-do=types]", "[data-submit=putType] .main"},
		},
		{
			name: "seating plan", stage: concerts(nil), fields: fixedFields("#planFile", "Row,Seat\nA,1-4"),
			// Clicking the heading does nothing. It keeps the user from reopening the panel while the file is being
			// checked.
			route: []string{"[data-do=halls]", ".panel:has(#planFile) h2", "[data-submit=savePlan] .main"},
		},
	}
	for i := range forms {
		forms[i].user, forms[i].view = clerk, "city"
	}
	return forms
}

func writingForms() []writingForm {
	return append(append(visitorForms(), managerForms()...),
		writingForm{
			name: "import", user: clerk, view: "import", stage: concerts(nil), route: []string{".summary [data-do=confirm]"},
			fields: fixedFields("#importFile", "Event,Type,Date,Title,Seats\ntalk,seminar,2033-05-25,Talk,30\n"),
		},
		writingForm{name: "leader", user: clerk, view: "cluster", stage: concerts(nil), route: []string{"[data-do=lead]"}},
		writingForm{
			name: "city", user: clerk, view: "cluster", stage: concerts(nil),
			route:  []string{"[data-submit=putCity] button", ".topology [data-do=confirm]"},
			fields: fixedFields("[data-submit=putCity] [name=city]", "VAN", "[data-submit=putCity] [name=title]", "Vancouver"), isShort: true,
		})
}
