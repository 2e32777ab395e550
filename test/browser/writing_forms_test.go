//go:build linux

package browser

import (
	"fmt"
	"net/http"
)

// writingForm says how a user gets to a form of the console, and sends it.
type writingForm struct {
	name  string
	user  string
	view  string // the page's address after the #
	stage func(*consoleProxy)

	// route selects the controls that lead to the form, and ends with the button that sends it.
	route []string

	// fields returns values by selector. The user's edits change n, which is from 1 to 4.
	fields func(n int) map[string]string

	repeats bool // one page can send it for several intentions in turn
	isShort bool // it is also played at the short scale
}

const (
	otherConcert = "seminar/TOR:encore"
	concertRow   = `.ev[data-key="` + concert + `"] `
	concertEntry = `.entry[value="` + concert + `"]`
	clerk        = "TORM0001"
)

// concerts adds two concerts. The first also gets some fields.
func concerts(more eventFields, then ...func(*consoleProxy)) func(*consoleProxy) {
	return func(p *consoleProxy) {
		p.raise()
		for _, event := range []string{concert, otherConcert} {
			p.put(event, eventFields{"title": "Concert", "date": "2033-05-20", "capacity": 90, "seatsPerCustomer": 40})
		}
		if more != nil {
			p.put(concert, more)
		}
		for _, step := range then {
			step(p)
		}
	}
}

func booked(p *consoleProxy)    { p.claim(visitor, "bookings", concert) }
func ordered(p *consoleProxy)   { p.order(visitor, "web-1", 0, orderItem(concert, 2, "")) }
func collected(p *consoleProxy) { p.order(visitor, "console-1", 600, orderItem(concert, 2, "")) }
func soldOut(p *consoleProxy)   { p.claim("TORC:bob", "bookings", concert) }

func offered(p *consoleProxy) {
	p.claim(visitor, "waits", concert)
	p.cancel("TORC:bob", concert)
}

func seated(p *consoleProxy) {
	p.must(clerk, http.MethodPut, "/v1/plans/TOR:main", `{"rows":[{"row":"A","places":"1-8"}]}`)
	p.put(concert, eventFields{"plan": "TOR:main", "capacity": 8})
}

// numbers fills a field with n, and others with fixed values, which are given as pairs.
func numbers(selector string, pairs ...string) func(int) map[string]string {
	return func(n int) map[string]string {
		fields := fixed(pairs...)(n)
		fields[selector] = fmt.Sprint(n)
		return fields
	}
}

func fixed(pairs ...string) func(int) map[string]string {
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
	choose := []string{concertRow + "[data-do=book]", ".chooser .main"}
	forms := []writingForm{
		{name: "one seat", stage: concerts(eventFields{"seatsPerCustomer": 1}), route: choose[:1]},
		{name: "several seats", stage: concerts(nil), route: choose, fields: numbers("#party"), repeats: true, isShort: true},
		{
			name: "ticket types", stage: concerts(eventFields{"ticketTypes": types}), route: choose,
			fields: numbers(".chooser [data-type=Child]"), repeats: true,
		},
		{
			name: "new cart", stage: concerts(nil), fields: numbers("#party"), isShort: true,
			route: []string{
				concertRow + ":is([data-do=book], [data-do=collect])",
				".chooser .do button:nth-last-of-type(2)", // "Add to order", whether or not there is one yet
			},
		},
		{name: "seat in the cart", stage: concerts(nil, collected), route: []string{"[data-do=oneMore]"}, repeats: true},
		{name: "booking of the cart", stage: concerts(nil, collected), route: []string{"[data-do=confirmOrder]"}},
		{name: "release of the cart", stage: concerts(nil, collected), route: []string{"[data-do=dropOrder]", "[data-do=confirm]"}},
		{
			name: "waiting list", stage: concerts(eventFields{"capacity": 1, "seatsPerCustomer": 1}, soldOut),
			route: []string{"[data-do=join]"},
		},
		{
			name: "offer", stage: concerts(eventFields{"capacity": 1, "offerSeconds": 3600, "ticketTypes": types}, soldOut, offered),
			route: []string{"[data-do=take]"}, fields: fixed(".held-types [data-type=Adult]", "1"), isShort: true,
		},
		{name: "cancellation", stage: concerts(nil, booked), route: []string{"[data-do=cancel]", "[data-do=give]"}},
		{
			name: "swap", stage: concerts(nil, booked),
			route: []string{"[data-do=swap]", `main:has(.swapbar) .ev [data-do=book]`},
		},
		{
			name: "new code", stage: concerts(nil, booked),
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
	guest := func(more ...string) []string { return append([]string{concertEntry, ".people .guest"}, more...) }
	seatMap := func(more ...string) []string { return append([]string{concertEntry, "[data-do=places]"}, more...) }
	forms := []writingForm{
		{name: "walk-in", stage: concerts(nil), route: sell, fields: numbers("#sell0"), repeats: true, isShort: true},
		{name: "named sale", stage: concerts(nil), route: sell, fields: numbers("#sell0", "#buyer", "Zoë Smith"), repeats: true},
		{
			name: "new event", stage: concerts(nil), route: []string{".title [data-do=add]", "[data-submit=create] .submit .main"},
			fields: func(n int) map[string]string {
				return map[string]string{"#title": fmt.Sprint("Recital ", n), "#seats": "9"}
			},
		},
		{
			name: "number of seats", stage: concerts(nil), fields: numbers("#seats"), isShort: true,
			route: []string{concertEntry, "[data-submit=save] [data-key=save]"},
		},
		{
			name: "removal", stage: concerts(nil, booked),
			route: []string{concertEntry, "[data-do=removal]", "[data-do=remove]", "[data-do=confirm]"},
		},
		{name: "refund", stage: concerts(nil, ordered), route: guest(".lines [data-do=ask]", "[data-do=confirm]")},
		{
			name: "transfer", stage: concerts(nil, ordered), fields: fixed("#receiver", "bob"),
			route: guest("[data-do=transfer]", "[data-submit=passOn] .main"),
		},
		{
			name: "type of a ticket", stage: concerts(eventFields{"ticketTypes": []string{"Adult", "Child"}}, ordered),
			route: guest("[data-do=retype]", "[data-submit=saveType] .main"), fields: fixed("#newType", "Child"),
		},
		{
			name: "blocked seat", stage: concerts(nil, seated),
			route: seatMap(".floor button.is-free", ".panel:has(.is-chosen) [data-do=block]"),
		},
		{
			name: "other seat", stage: concerts(nil, seated, booked),
			route: seatMap(".floor button.is-taken", "[data-do=move]", ".panel:has(.sitter):not(:has([data-do=move])) .floor button.is-free",
				"[data-do=reseat]"),
		},
		{
			name: "event type", stage: concerts(nil), fields: fixed("#typeLabel", "Opera"),
			route: []string{"[data-do=types]", "[data-submit=putType] .main"},
		},
		{
			name: "seating plan", stage: concerts(nil), fields: fixed("#planFile", "Row,Seat\nA,1-4"),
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
			fields: fixed("#importFile", "Event,Type,Date,Title,Seats\ntalk,seminar,2033-05-25,Talk,30\n"),
		},
		writingForm{name: "leader", user: clerk, view: "cluster", stage: concerts(nil), route: []string{"[data-do=lead]"}},
		writingForm{
			name: "city", user: clerk, view: "cluster", stage: concerts(nil),
			route:  []string{"[data-submit=putCity] button", ".topology [data-do=confirm]"},
			fields: fixed("[data-submit=putCity] [name=city]", "VAN", "[data-submit=putCity] [name=title]", "Vancouver"), isShort: true,
		})
}
