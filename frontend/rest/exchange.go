package rest

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"time"
	"unicode/utf8"

	"dems"
	"dems/access"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
)

const jsonType = "application/json"

// These header values are shared by all responses, to avoid allocations.
var jsonTypes, noStore = []string{jsonType}, []string{"no-store"}

// exchange is one request and the response to it. One goroutine uses it.
type exchange struct {
	response
	request       *http.Request
	id            [1]string // X-Request-Id; an array, so that the header can use it without allocating
	start         time.Time
	route         *route            // nil: none matched
	variables     map[string]string // the variables in the path, by name
	token         string            // "" while authentication is off; must not get into any log
	who           access.Identity
	by            string       // who.Subject(), or the unchecked Dems-User header if authentication is off
	anonymousFrom netip.Prefix // the client's network, if it browses or signs in without a token
	provedMailbox string       // the mailbox that a correct code or link was sent to; must never be logged
	body          any          // nil where the route takes no body
	isRead        bool         // the body has been read to its end
	query         url.Values   // the query parameters
	// awaitedQuery is the URL's query as joinNewPlans saw it, when it waited for the cached page of seating plans to
	// expire. The query is part of the cache key, and readExpand may rewrite it afterwards. browser.plans compares the
	// two queries to find out whether it must also wait for the page under the new key.
	awaitedQuery string
	failure      error // why the request failed, for the audit trail and the alarm; may be nil
	auditFields  []any // extra keys and values for the audit trail, from the body or the query
	skipsAudit   bool  // the audit trail has recently mentioned such a request of this caller

	// These are for countOutcome.
	isCounted  bool            // a batch stream has already counted each of its lines
	overdueAt  time.Time       // a disconnect after this time counts as a timeout; zero: never
	ticket     uint64          // the ticket number in the operation, if any
	ticketCode dems.TicketCode // the ticket code in the operation, if any; must never be logged
}

// read checks the conditional headers, and then decodes the body and the query.
func (x *exchange) read() (err error) {
	if err := x.checkConditions(); err != nil {
		return err
	}
	if x.route.op == dems.PutPlan {
		if err := api.CheckPlanUploader(x.by); err != nil {
			return err
		}
	}
	if err := x.readBody(); err != nil {
		return err
	}
	if x.route.health || x.route.console {
		// Uptime monitors add parameters of their own, to get past caches. Identity providers add some for the console's scripts.
		x.query = x.request.URL.Query()
		return nil
	}
	x.query, err = decodeQuery(x.request.URL.RawQuery, x.route.parameters, x.route.repeatable...)
	return err
}

// readBody reads the body, or makes sure that there is none where the route takes none.
func (x *exchange) readBody() error {
	if x.route.path == batchPath || x.route.file { // route.serve reads the body itself
		return nil
	}
	if x.route.body == nil {
		return x.readNothing()
	}
	if x.route.mayLackBody && x.lacksBody() {
		x.body, x.isRead = x.route.body(), true
		return nil
	}
	wide, err := checkMediaType(x.request.Header)
	if err != nil {
		return err
	}

	var data []byte
	largest := int64(cmp.Or(x.route.maxBody, api.LargestBody(x.route.op)))
	tooLarge := x.request.ContentLength > largest
	if !tooLarge {
		data, err = io.ReadAll(io.LimitReader(x.request.Body, largest+1))
	}
	if tooLarge || len(data) > cmp.Or(x.route.maxBody, api.BodyLimit(x.route.op, data)) {
		x.header.Set("Connection", "close") // the rest of the body is not worth reading
		return api.TooLarge(x.route.op, largest)
	}
	if err != nil {
		x.header.Set("Connection", "close")
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return api.Malformed("The body did not arrive in time. Send the request again.")
		}
		return api.Malformed("The body ended early, or its length does not match the Content-Length header. Send the request again.")
	}

	x.isRead = true
	if wide && utf8.Valid(data) { // a body with a UTF-16 byte order mark is never valid UTF-8
		return dems.Errorf(dems.UnsupportedMediaType,
			"The charset is UTF-16, but the body has no byte order mark. Send UTF-8.")
	}

	x.body = x.route.body()
	if x.route.personal {
		return decodePersonalBody(input.Decode(data), x.body)
	}
	return decodeBody(input.Decode(data), x.body)
}

// lacksBody reports whether the request has no body, or an empty one. It leaves the body to be read.
func (x *exchange) lacksBody() bool {
	if x.request.ContentLength >= 0 {
		return x.request.ContentLength == 0
	}

	buffered := bufio.NewReader(x.request.Body)
	x.request.Body = struct {
		io.Reader
		io.Closer
	}{buffered, x.request.Body}

	_, err := buffered.Peek(1)
	return err == io.EOF
}

// readNothing returns an error if the request has a body.
func (x *exchange) readNothing() error {
	if x.request.ContentLength == 0 {
		return nil
	}
	if count, _ := io.ReadFull(x.request.Body, make([]byte, 1)); count == 0 && x.request.ContentLength < 0 {
		x.isRead = true
		return nil
	}
	x.header.Set("Connection", "close")
	return api.Malformed("This %s request must not have a body.", x.request.Method)
}

// parameter returns the optional query parameter name, or "" if it is missing. A parameter that is present but empty
// must not be treated as missing, so it is returned as " ", which no parser accepts.
func (x *exchange) parameter(name string) string {
	value := x.query.Get(name)
	if value == "" && x.query.Has(name) {
		return " "
	}
	return value
}

// key returns the idempotency key, and whether the request has the header. If the header is repeated, key returns ""
// and true, which Catalogue.Parse rejects as an invalid key.
func (x *exchange) key() (key string, given bool) {
	values := x.request.Header["Idempotency-Key"]
	if len(values) == 1 {
		return idempotencyKey(values[0]), true
	}
	return "", len(values) > 0
}

// answer returns err if it isn't nil, and otherwise makes value the JSON response.
func (x *exchange) answer(value any, err error) error {
	if err != nil {
		return err
	}
	return x.encode(value)
}
