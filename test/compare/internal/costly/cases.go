package costly

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"dems/test/compare/internal/caller"
	"dems/test/compare/internal/hall"
)

// Role is a caller, and the costliest requests that it may send.
type Role struct {
	Name    string
	subject string // of its token; a stranger has none
	Cases   []Case
}

// Case is a kind of request.
type Case struct {
	Name    string
	request request
}

// request returns a request of a caller. No two have the same number.
type request func(token string, n int) caller.Request

// Cheap is what each role's cases are compared with: a page that the front end has cached.
var Cheap = Case{"cheap", get("/v1/events?limit=1")}

// Roles has the roles. A request that several may send stands with those who get the most from it, and the search with
// all who have little else. The cases that write come last in each role.
var Roles = []Role{
	{"stranger", "", []Case{
		{"search", search}, {"pages", pages}, {"openapi", get("/openapi.json")},
		{"map", get(stadiumPath + "/places")}, {"plan", get("/v1/plans/" + stadium)},
	}},
	{"customer", fan, []Case{
		{"schedule", schedule}, {"search", search}, {"pages", pages},
		{"feed", feed}, {"feed-last", get("/v1/changes?last=1000")}, {"qr-codes", qrCodes},
		{"stream", scheduleStream}, {"orders", largestOrder},
	}},
	{"manager", manager, []Case{
		{"list", get("/v1/events/seminar")}, {"guests", get(galaPath + "/bookings?limit=1000")},
		{"held", get(galaPath + "/bookings?limit=1000&state=held")}, {"removal", get(galaPath + "/removal")},
		{"log", cityLog}, {"export", export}, {"import", importPreview}, {"put-plan", largestPlan},
	}},
	{"auditor", "auditor/costly", []Case{{"backup", backup}, {"feed-search", feedSearch}}},
	{"operator", "operator/costly", []Case{{"backup", backup}, {"status", get("/v1/cluster")}}},
	{"door", "TORD:costly", []Case{{"search", search}, {"scans", forgedScan}}},
	{"shop", shop, []Case{{"schedule", schedule}, {"feed", feed}, {"export", export}, {"stream", orderStream}}},
}

func get(path string) request {
	return func(token string, _ int) caller.Request { return caller.Get(path, token) }
}

var (
	schedule = get("/v1/customers/" + fan + "/bookings")
	feed     = get("/v1/changes?after=0&limit=10000")
	export   = get("/v1/export")
	cityLog  = get("/v1/logs/TOR")
	backup   = get("/v1/snapshot")
)

// search looks for a word that no event has, and that no cache has seen.
func search(token string, n int) caller.Request {
	return caller.Get(fmt.Sprint("/v1/events?q=missing", n), token)
}

// pages asks for the largest page, with other days each time.
func pages(token string, n int) caller.Request {
	return caller.Get("/v1/events?limit=1000&from="+day(n%(days/2))+"&until="+day(days-1-n/(days/2)%(days/4)), token)
}

// feedSearch reads the feed from the start with a filter that no change passes.
func feedSearch(token string, n int) caller.Request {
	return caller.Get(fmt.Sprint("/v1/changes?after=0&customerID=TORC:missing-", n), token)
}

// code returns a code that is well formed, and that no ticket has.
func code(n int) string {
	return strings.Map(func(digit rune) rune { return digit - '0' + 'A' }, fmt.Sprintf("%025d0", n))
}

func qrCodes(token string, n int) caller.Request {
	codes := make([]string, 100)
	for i := range codes {
		codes[i] = code(n*len(codes) + i)
	}
	return caller.NewRequest(http.MethodPost, "/v1/qr-codes", token, `{"codes":["`+strings.Join(codes, `","`)+`"]}`)
}

func forgedScan(token string, n int) caller.Request {
	return caller.NewRequest(http.MethodPost, galaPath+"/check-ins", token, `{"code":"`+code(n)+`"}`)
}

// isScan reports whether a request is a forgedScan, whose right answer is a refusal.
func isScan(r caller.Request) bool { return strings.HasSuffix(r.String(), "/check-ins") }

// scheduleStream asks for schedules as lines of a batch, which take another way than single reads.
func scheduleStream(token string, _ int) caller.Request {
	return caller.Batch(token, strings.Repeat(`{"op":"getBookingSchedule","customerID":"`+fan+`"}`+"\n", 10))
}

// largestOrder exchanges all 100 seats of an order with 20 items.
func largestOrder(token string, n int) caller.Request {
	items := make([]string, 20)
	for i := range items {
		items[i] = "{" + talk(fanEvents+n%1000*len(items)+i) + `,"seats":5}`
	}
	return caller.NewRequest(http.MethodPut, "/v1/customers/"+fan+"/orders/large", token,
		`{"items":[`+strings.Join(items, ",")+`]}`)
}

// orderStream exchanges the seats of a thousand orders.
func orderStream(token string, n int) caller.Request {
	return caller.Batch(token, lines(0, 1000, func(i int) string {
		return fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:stream-%d","orderID":"a","items":[{%s,"seats":4}]}`,
			i, talk(events/2+n%2*1000+i))
	}))
}

// largestPlan has the most places in the fewest bytes.
func largestPlan(token string, _ int) caller.Request {
	return hall.PutPlan(stadium, token, `{"places":"1-100000"}`)
}

// programme is a spreadsheet with as many rows as an upload may have.
var programme = sync.OnceValue(func() string {
	return "Date,Seats,Title\n" + lines(0, 50_000, func(n int) string { return fmt.Sprintf("%s,100,Reading %d", day(n), n) })
})

// previews has the request of each token. Copying its megabytes for each attempt would delay this program's orders.
var previews sync.Map

func importPreview(token string, _ int) caller.Request {
	made, found := previews.Load(token)
	if !found {
		made = caller.NewRequest(http.MethodPost, "/v1/import/preview?type=seminar&ids=own", token, programme(),
			"Content-Type: text/csv")
		previews.Store(token, made)
	}
	return made.(caller.Request)
}
