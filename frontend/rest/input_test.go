package rest

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
)

// badCall is a call that must be refused with a code.
type badCall struct {
	name string
	call call
	want dems.Code
}

// with returns a copy of a call, changed.
func (c call) with(change func(*call)) call {
	c.headers = slices.Clone(c.headers)
	change(&c)
	return c
}

// badCalls returns variants of a route's valid call, each with one mistake.
//
// Lengths and numbers such as 33, 65, 129, 201 and 1000001 are just beyond the limit of their field. Round ones are
// merely far too large.
func badCalls(name string, r *route) []badCall {
	valid := validCalls[name]
	bad := badPaths(name, valid)
	if r.file { // any body is a file, and TestImportRefusals has the options
		return append(bad, badUsers(name, valid)...)
	}

	bad = append(bad, badQueries(name, r, valid)...)
	if r.op != 0 || name == "batch" {
		bad = append(bad, badUsers(name, valid)...)
	}
	if r.op.Mutates() {
		bad = append(bad, badKeys(name, valid)...)
	}
	if r.body != nil {
		bad = append(bad, badMedia(name, valid)...)
		bad = append(bad, badBodies(name, r, valid)...)
		if name == "injectFault" { // no body can have all of its fields
			bad = append(bad, badFields(name, r, valid.with(func(c *call) {
				c.body = `{"node":"n2","kind":"latency","milliseconds":20,"jitterMilliseconds":9,"peers":["n1"],"direction":"both","lastsMilliseconds":7}`
			}))...)
		}
		return append(bad, badFields(name, r, valid)...)
	}
	if name == "batch" { // wrong lines are answered one by one
		return bad
	}
	for _, body := range []string{"{}", " ", "x", valid.body + strings.Repeat("y", 100_000)} {
		for _, chunked := range []bool{false, true} {
			bad = append(bad, badCall{fmt.Sprintf("%s with a body of %d bytes, chunked %v", name, len(body), chunked),
				valid.with(func(c *call) { c.body, c.chunked = body, chunked }), dems.MalformedRequest})
		}
	}
	return bad
}

func badPaths(name string, valid call) (bad []badCall) {
	path, query, _ := strings.Cut(valid.target, "?")
	for _, other := range []string{path + "/", path + "//", "/" + path, "/.." + path, "/%2F" + path, strings.ToUpper(path),
		strings.Replace(path, "/v1/", "/v1//", 1), strings.Replace(path, "/v1/", "/v1%2F", 1), strings.Replace(path, "/v1/", "/v1/./", 1)} {
		target := other
		if query != "" {
			target += "?" + query
		}
		if other != path {
			bad = append(bad, badCall{name + " at " + target, valid.with(func(c *call) { c.target = target }), dems.NotFound})
		}
	}
	return bad
}

// acceptedByChanges are the queries of badQueries that mean something to /v1/changes. A plus is a space.
var acceptedByChanges = []string{"after=1.5", "wait=1.5", "wait=+1", "last=+1", "limit=+1"}

func badQueries(name string, r *route, valid call) (bad []badCall) {
	path, _, _ := strings.Cut(valid.target, "?")
	queries := []string{"surprise=1", "surprise", "=", "%zz=1", "surprise=%", "a=1;b=2", "%00", "eventID=TORM100519", "name[]=go_goroutines"}
	if slices.Contains(r.parameters, "eventID") {
		queries = slices.DeleteFunc(queries, func(query string) bool { return strings.HasPrefix(query, "eventID") })
	}
	for _, parameter := range r.parameters {
		queries = append(queries, parameter+"=true&"+parameter+"=true", parameter+"=1&surprise=1", strings.ToUpper(parameter)+"=1",
			parameter+"=%", parameter+"&"+parameter, parameter+"=%zz")
	}
	if r.health { // see TestHealthRoutesIgnoreUnknownParameters
		queries = nil
	}
	for _, query := range queries {
		bad = append(bad, badCall{name + "?" + query, valid.with(func(c *call) { c.target = path + "?" + query }), dems.MalformedRequest})
	}
	values := []string{"", "%20", "no", "%FF", "-1", "1.5", "18446744073709551616", "0x10", "+1", "TRUTH", strings.Repeat("9", 5000)}
	for _, parameter := range r.parameters {
		want := dems.MalformedRequest
		switch parameter {
		case "eventType":
			want = dems.InvalidEventType
		case "eventID":
			want = dems.InvalidEventID
		case "customerID":
			want = dems.InvalidUserID
		}
		values := values
		switch {
		case parameter == "q": // almost any text is valid
			values = []string{"%FF", "a%00", "a%0Ab", strings.Repeat("9", 201)}
		case name == "getChanges":
			values = slices.DeleteFunc(slices.Clone(values), func(value string) bool {
				return slices.Contains(acceptedByChanges, parameter+"="+value)
			})
		}
		for _, value := range values {
			isFlag := parameter == "available" || parameter == "onSale" || parameter == "history" || parameter == "expand"
			if parameter == "verbose" && value == "" || isFlag && value == "+1" { // both are valid: "+1" decodes to a space and 1
				continue
			}
			bad = append(bad, badCall{fmt.Sprintf("%s?%s=%.30s", name, parameter, value),
				valid.with(func(c *call) { c.target = path + "?" + parameter + "=" + value }), want})
		}
	}
	return bad
}

var badUserIDs = []string{"x", "TORX0001", "TORM001", "TORM00001", "NYCM0001", "TORM000A", "T0RM0001", "TORM0001,TORM0002",
	"TÖRM0001", "TORM\xff001", "\"TORM0001\"", strings.Repeat("T", 5000), "TORM 0001", "%54ORM0001"}

func badUsers(name string, valid call) (bad []badCall) {
	for _, user := range badUserIDs {
		bad = append(bad, badCall{fmt.Sprintf("%s by %.20q", name, user), valid.with(func(c *call) { c.user = user }), dems.InvalidUserID})
	}
	for _, user := range []string{"", " ", "\t \t"} {
		bad = append(bad, badCall{fmt.Sprintf("%s by %q", name, user), valid.with(func(c *call) {
			c.user, c.headers = "", append(c.headers, "Dems-User", user)
		}), dems.Unauthenticated})
	}
	return append(bad,
		badCall{name + " by nobody", valid.with(func(c *call) { c.user = "" }), dems.Unauthenticated},
		badCall{name + " by two", valid.with(func(c *call) { c.headers = append(c.headers, "Dems-User", c.user) }), dems.MalformedRequest},
		badCall{name + " by one and nobody", valid.with(func(c *call) { c.headers = append(c.headers, "Dems-User", "") }), dems.MalformedRequest})
}

func badKeys(name string, valid call) (bad []badCall) {
	for _, key := range []string{"", " ", "a b", "é", "a\x7f", "a\xff", strings.Repeat("k", 129), strings.Repeat("k", 10_000),
		`"a b`, `"a "b"`, `"é"`, `"` + strings.Repeat("k", 129) + `"`} {
		bad = append(bad, badCall{fmt.Sprintf("%s with the key %.20q", name, key),
			valid.with(func(c *call) { c.headers = append(c.headers, "Idempotency-Key", key) }), dems.InvalidIdempotencyKey})
	}
	return append(bad, badCall{name + " with two keys",
		valid.with(func(c *call) { c.headers = append(c.headers, "Idempotency-Key", "k", "Idempotency-Key", "k") }), dems.InvalidIdempotencyKey})
}

func badMedia(name string, valid call) (bad []badCall) {
	for _, media := range []string{"text/plain", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x", "application/x-ndjson",
		"application/json; charset=latin1", "application/json; charset=utf-16", "application/json; version=1", "application/jsonx", "json",
		"application/problem+json", "application/json, application/json", "application/json;;", "*/*", "application/*", ";", " ", "\xff",
		"application/json; charset=utf-8; charset=latin1"} {
		bad = append(bad, badCall{fmt.Sprintf("%s as %q", name, media), valid.with(func(c *call) { c.contentType = media }), dems.UnsupportedMediaType})
	}
	for _, headers := range [][]string{{"Content-Type", "application/json"}, {"Content-Encoding", "gzip"}, {"Content-Encoding", "identity"}} {
		bad = append(bad, badCall{fmt.Sprintf("%s with %v", name, headers),
			valid.with(func(c *call) { c.headers = append(c.headers, headers...) }), dems.UnsupportedMediaType})
	}
	return bad
}

func badBodies(name string, r *route, valid call) (bad []badCall) {
	add := func(what, body string, want dems.Code) {
		for _, chunked := range []bool{false, true} {
			bad = append(bad, badCall{fmt.Sprintf("%s with %s, chunked %v", name, what, chunked), valid.with(func(c *call) {
				c.body, c.chunked, c.contentType = body, chunked, "application/json"
			}), want})
		}
	}
	for i := range len(valid.body) {
		if i > 0 || !r.mayLackBody {
			add(fmt.Sprintf("the first %d bytes", i), valid.body[:i], dems.MalformedRequest)
		}
	}
	add("a byte too many", valid.body+strings.Repeat(" ", max(r.maxBody, api.BodyLimit(r.op, nil))+1-len(valid.body)), dems.PayloadTooLarge)
	add("a body of 1 MiB and a byte", strings.Repeat("x", 1<<20+1), dems.PayloadTooLarge)
	add("64 KiB of spaces", strings.Repeat(" ", api.MaxBodyBytes), dems.MalformedRequest)
	add("deep nesting", strings.Repeat("[", api.MaxBodyBytes), dems.MalformedRequest)
	add("deep objects", strings.Repeat(`{"`+fieldsOf(r)[0].name+`":`, 3000), dems.MalformedRequest)
	add("a byte order mark alone", "\ufeff", dems.MalformedRequest)
	add("half a character of UTF-16", "\xff\xfe{\x00}", dems.MalformedRequest)
	for _, body := range []string{"null", "true", "1", `"x"`, "[]", "[" + valid.body + "]", "<xml/>", "capacity=3", "{}{}", "\x00", "{\x00}"} {
		add(fmt.Sprintf("%q", body), body, dems.MalformedRequest)
	}
	for _, rest := range []string{"x", ",", "}", valid.body, "\x00", " // end"} {
		add(fmt.Sprintf("%q at the end", rest), valid.body+rest, dems.MalformedRequest)
	}
	for _, field := range []string{`"surprise":1`, `"":1`, `"by":"MTLC0001"`, `"__proto__":{}`, `"op":"addEvent"`, `"key":"x"`, "\"\xff\":1"} {
		add("the field "+field, strings.TrimSuffix(valid.body, "}")+","+field+"}", dems.MalformedRequest)
		add("the field "+field+" first", "{"+field+","+strings.TrimPrefix(valid.body, "{"), dems.MalformedRequest)
	}
	return bad
}

// badFields returns variants of valid in which a field of the body has an invalid value, or is replaced by another
// field.
func badFields(name string, r *route, valid call) (bad []badCall) {
	add := func(what, body string, want dems.Code) {
		bad = append(bad, badCall{fmt.Sprintf("%s with %.60s", name, what), valid.with(func(c *call) { c.body = body }), want})
	}
	for _, field := range fieldsOf(r) {
		start := strings.Index(valid.body, `"`+field.name+`":`)
		if start < 0 || field.name == "items" || field.name == "rows" {
			continue // no valid body has all fields; TestBadItems and TestBadRows have the lists
		}
		end := start + strings.IndexAny(valid.body[start:], ",}")
		replacedBy := func(text string) string { return valid.body[:start] + text + valid.body[end:] }
		original := valid.body[start:end]
		add(field.name+" twice", replacedBy(original+","+original), dems.MalformedRequest)
		// In the second copy, the name's first letter is a \u escape.
		add(field.name+" twice, once escaped", replacedBy(original+","+fmt.Sprintf(`"\u%04x`, original[1])+original[2:]), dems.MalformedRequest)
		add(field.name+" in capitals", replacedBy(strings.ToUpper(original)), dems.MalformedRequest)
		add(field.name+" without a value", replacedBy(`"`+field.name+`"`), dems.MalformedRequest)
		for _, value := range []string{"null", "true", "[]", "{}", `["x"]`, `{"x":1}`, "NaN", "'x'", "x", "", "01", "1.", ".1", "+1", "1e", "--1",
			`"\ud800"`, `"\udc00\ud800"`, "\"\xff\"", "\"\xed\xa0\x80\"", "\"\n\"", `"\x"`, `"\u12"`, `"x`, strings.Repeat("[", 10_000)} {
			mayBeNull := field.name == "monthlyLimit" || field.name == "capacity" || field.name == "ticketType"
			if field.list && value == `["x"]` || mayBeNull && value == "null" {
				continue
			}
			add(field.name+" "+value, replacedBy(`"`+field.name+`":`+value), dems.MalformedRequest)
		}
		if field.number {
			add(field.name+" as a text", replacedBy(`"`+field.name+`":"3"`), dems.MalformedRequest)
			want := dems.MalformedRequest
			if field.name == "capacity" {
				want = dems.InvalidCapacity
			}
			if want == dems.InvalidCapacity {
				add("capacity 0", replacedBy(`"capacity":0`), want) // elsewhere 0 is the same as nothing
				add("no field at all", "{}", want)
			}
			for _, value := range []string{"-1", "-0", "1.5", "3.0", "1e3", "1e30", "1E400", "-1e400", "1000001", "4294967297", "9223372036854775808",
				"18446744073709551617", "1e-400", "0.1", strings.Repeat("9", 60_000)} {
				add(field.name+" "+value, replacedBy(`"`+field.name+`":`+value), want)
			}
			continue
		}
		add(field.name+" as a number", replacedBy(`"`+field.name+`":3`), dems.MalformedRequest)
		if strings.Contains(r.path, "/contact") { // TestInvalidContactChangesNothingAndIsNotQuoted has their values
			continue
		}
		if r.path == signInsPath || r.path == accountTokensPath { // TestSignInBodies has their values
			continue
		}
		if strings.HasPrefix(r.path, "/v1/mail") || r.path == guestMessagesPath || r.path == resendsPath { // see mail_test.go
			continue
		}
		if field.name == "code" { // any other text is an unknown ticket
			add("code empty", replacedBy(`"code":""`), dems.MalformedRequest)
			continue
		}
		if field.name == "query" { // any other text is a valid query
			for _, value := range []string{"", " ", strings.Repeat("é", 201)} {
				add("query "+value, replacedBy(`"query":"`+value+`"`), dems.MalformedRequest)
			}
			continue
		}
		if field.name == "orderID" {
			for _, value := range []string{"", " ", "..", "é", `\u0000`, strings.Repeat("a", 65)} {
				add("orderID "+value, replacedBy(`"orderID":"`+value+`"`), dems.MalformedRequest)
			}
			continue
		}
		if field.name == "ticketType" { // a request that omits it must not remove the type
			add("no ticketType", "{}", dems.MalformedRequest)
		}
		if field.name == "label" || field.name == "ticketType" || r.op == dems.PutPlan { // the name of a plan is such a text, too
			for _, value := range []string{`A\nB`, `\u0000`, `\u001b[2J`, strings.Repeat("é", 201)} {
				add(field.name+" "+value, replacedBy(`"`+field.name+`":"`+value+`"`), dems.MalformedRequest)
			}
			continue
		}
		if field.name == "name" || field.name == "place" { // almost any text is valid
			for _, value := range []string{"", " ", "A,B", `A\nB`, `\u0000`, `\u001b[2J`, strings.Repeat("é", 33)} {
				add(field.name+" "+value, replacedBy(`"`+field.name+`":"`+value+`"`), dems.MalformedRequest)
			}
			continue
		}
		want := map[string]dems.Code{"to": dems.NotFound, "node": dems.NotFound, "kind": dems.MalformedRequest,
			"address": dems.MalformedRequest, "before": dems.MalformedRequest, "codes": dems.MalformedRequest, "frame": dems.MalformedRequest,
			"subject": dems.MalformedRequest, "peers": dems.MalformedRequest, "direction": dems.MalformedRequest}[field.name]
		if want == dems.OK { // not in the map, so it is an event's type or ID
			want = dems.InvalidEventType
			if strings.HasSuffix(field.name, "ID") {
				want = dems.InvalidEventID
			}
			add(field.name+" empty", replacedBy(`"`+field.name+`":""`), want)
			add("no "+field.name, replacedBy(`"`+field.name+`":" "`), want)
		}
		for _, value := range []string{"?", "é", "🙂", `\u0000`, `TORM310219`, "NYCM100519", "TORX100519", "TORM1005190", "semi\\u0131nar", "N2", "n2 ",
			"1n", strings.Repeat("n", 33), strings.Repeat("x", 60_000)} {
			add(field.name+" "+value, replacedBy(`"`+field.name+`":"`+value+`"`), want)
		}
	}
	return bad
}

// TestBadInput sends the bad calls of every route. They get the documented answer and never reach
// the cluster.
func TestBadInput(t *testing.T) {
	rows, fake := 0, new(restFake)
	h := newRESTTest(fake)
	forEachRoute(t, func(name string, r *route, _ object) {
		for _, bad := range badCalls(name, r) {
			rows++
			response, body := send(t, h, bad.call)
			if !strings.Contains(body, `"code":"`+bad.want.String()+`"`) || response.StatusCode != api.StatusOf(bad.want) {
				t.Errorf("%.150s: %d %.300s, want %s", bad.name, response.StatusCode, body, bad.want)
			}
			if calls := fake.calledMethods(); len(calls) != 0 {
				t.Fatalf("%.150s: the cluster was asked: %v", bad.name, calls)
			}
			if challenge := response.Header.Get("WWW-Authenticate"); (challenge != "") != (response.StatusCode == http.StatusUnauthorized) {
				t.Errorf("%.150s: WWW-Authenticate is %q", bad.name, challenge)
			}
		}
	})
	if rows < 1000 { // guards against a generator that silently produces almost nothing
		t.Errorf("only %d rows", rows)
	}
	t.Logf("%d rows", rows)
}

// TestBadVariables puts bad identifiers into every variable of every path.
func TestBadVariables(t *testing.T) {
	codes := map[string]dems.Code{
		"customerID": dems.InvalidUserID, "eventID": dems.InvalidEventID, "eventType": dems.InvalidEventType, "city": dems.NotFound, "id": dems.NotFound,
		"ticket": dems.MalformedRequest,
	}
	values := map[string]string{"customerID": "MTLC0001", "eventID": "TORM100519", "eventType": "seminar", "city": "TOR", "id": "n2", "ticket": "812"}
	// TORM310219 and TORM290219 have dates that don't exist: 31 and 29 February 2019.
	bad := []string{" ", "x", "TORM", "a/b", "%", "%2F", "é", "\xff", "TORM310219", "TORM290219", "NYCM100519", "TORX100519", "TORM0001",
		"TORC001", "NYCC0001", "party", "seminarss", "seminar\x00", ".", "..", "?", "#", ";", "NYC", "TORO", "tor,mtl", strings.Repeat("x", 8000)}
	fake := new(restFake)
	h := newRESTTest(fake)
	forEachRoute(t, func(name string, r *route, _ object) {
		for variable, good := range values {
			if !strings.Contains(r.path, "{"+variable+"}") {
				continue
			}
			for _, value := range bad {
				if variable == "id" && cluster.ValidName(value) {
					continue // a valid node ID
				}
				if strings.HasSuffix(r.path, "{id}") && cluster.ValidName(strings.ToLower(value)) ||
					name == "putCity" && value == "NYC" {
					continue // a new node or city
				}
				if _, isName := (&dems.Catalogue{AnyType: true}).ParseType(value); isName && name == "addType" {
					continue // a new type
				}
				c := validCalls[name].with(func(c *call) { c.target = strings.Replace(c.target, good, url.PathEscape(value), 1) })
				if variable == "eventID" && r.op == dems.CancelEvent {
					c.target, _, _ = strings.Cut(c.target, "?")
				}
				response, body := send(t, h, c)
				want := codes[variable]
				if name == "putNode" || name == "putCity" {
					want = dems.MalformedRequest
				}
				if response.StatusCode != api.StatusOf(want) || !strings.Contains(body, want.String()) || len(fake.calledMethods()) != 0 {
					t.Errorf("%s with %s %.20q: %d %s, want %s; cluster %v", name, variable, value, response.StatusCode, body, want, fake.calledMethods())
				}
			}
		}
	})
}

// TestWrongMethods shows that methods that are not documented are refused, and that Allow lists the
// others.
func TestWrongMethods(t *testing.T) {
	methods := []string{"GET", "HEAD", "PUT", "POST", "DELETE", "PATCH", "OPTIONS", "TRACE", "BREW", "get"}
	h := newRESTTest(new(restFake))
	forEachRoute(t, func(name string, r *route, _ object) {
		path, _, _ := strings.Cut(validCalls[name].target, "?")
		allowed := []string{}
		for method := range dig(document(), "paths", r.path).(object) {
			if method == "get" {
				allowed = append(allowed, "HEAD")
			}
			if method != "parameters" {
				allowed = append(allowed, strings.ToUpper(method))
			}
		}
		for _, method := range methods {
			if slices.Contains(allowed, method) {
				continue
			}
			c := call{method: method, target: "http://example.com" + path}
			response, body := send(t, h, c)
			if response.StatusCode != 405 || !strings.Contains(body, "method_not_allowed") {
				t.Errorf("%s %s: %d %s", method, path, response.StatusCode, body)
			}
			if got := strings.Split(response.Header.Get("Allow"), ", "); !sameNames(got, allowed) {
				t.Errorf("%s %s: Allow is %v, want %v", method, path, got, allowed)
			}
		}
	})
}

// TestUnknownPaths tries paths that do not exist. Later versions may add some of them.
func TestUnknownPaths(t *testing.T) {
	h := newRESTTest(new(restFake))
	for _, target := range []string{"/v1", "/v1/", "/v1/history", "/v1/incidents/7", "/v1/changes/7",
		"/v1/faults/n1", "/v1/cluster/nodes", "/v1/cities",
		"/v1/cluster/nodes/n1/remove", "/v1/cluster/nodes//replace",
		"/v1/customers", "/v1/customers/MTLC0001", "/v1/customers/MTLC0001/swaps/1", "/v2/registry", "/favicon.ico", "/readyz/verbose",
		"/v1/registry/..", "/v1/cluster/../registry", "/livez%2F", "/v1/events/seminar/TORM100519/more", "/v1/customers/MTLC0001/bookings/TORM100519/x"} {
		for _, method := range []string{"GET", "POST", "DELETE"} {
			if response, body := send(t, h, call{method: method, target: target}); response.StatusCode != 404 || !strings.Contains(body, `"not_found"`) {
				t.Errorf("%s %s: %d %s", method, target, response.StatusCode, body)
			}
		}
	}
}

// TestOrderOfChecks sends requests with several mistakes. The answer names the first one in the
// documented order.
func TestOrderOfChecks(t *testing.T) {
	key := []string{"Idempotency-Key", " bad key "}
	huge := strings.Repeat("x", api.MaxBodyBytes+1)
	for _, test := range []struct {
		call call
		want string
	}{
		{call{method: "PATCH", target: "/v1/nothing?x=%", user: "x", body: huge, contentType: "text/plain", headers: key}, "not_found"},
		{call{method: "PATCH", target: "/v1/events/party/x?x=%", user: "x", body: huge, contentType: "text/plain", headers: key}, "method_not_allowed"},
		{call{method: "PUT", target: "/v1/events/party/x?x=%", body: huge, contentType: "text/plain", headers: key}, "unauthenticated"},
		{call{method: "PUT", target: "/v1/events/party/x?x=%", user: "x", body: huge, contentType: "text/plain", headers: key}, "unsupported_media_type"},
		{call{method: "PUT", target: "/v1/events/party/x?x=%", user: "x", body: huge, headers: key}, "payload_too_large"},
		{call{method: "PUT", target: "/v1/events/party/x?x=%", user: "x", body: "{", headers: key}, "The body is not valid JSON"},
		{call{method: "PUT", target: "/v1/events/party/x?x=%", user: "x", body: "{}", headers: key}, "The query string cannot be parsed"},
		{call{method: "PUT", target: "/v1/events/party/x", user: "x", body: "{}", headers: key}, "invalid_user_id"},
		{call{method: "PUT", target: "/v1/events/party/x", user: "TORM0001", body: "{}", headers: key}, "invalid_event_id"},
		{call{method: "PUT", target: "/v1/events/party/TORM100519", user: "TORM0001", body: "{}", headers: key}, "invalid_event_type"},
		{call{method: "PUT", target: "/v1/events/seminar/TORM100519", user: "TORM0001", body: "{}", headers: key}, "invalid_capacity"},
		{call{method: "PUT", target: "/v1/events/seminar/TORM100519", user: "TORM0001", body: `{"capacity":1}`, headers: key}, "invalid_idempotency_key"},
		{call{method: "DELETE", target: "/v1/events/party/x?bookings=no", user: "TORM0001", headers: key}, "invalid_event_id"},
		{call{method: "DELETE", target: "/v1/events/seminar/TORM100519?bookings=no", user: "TORM0001", headers: key}, "malformed_request"},
		{call{method: "POST", target: "/v1/customers/x/bookings", user: "x", body: "{}", headers: key}, "invalid_user_id"},
		{call{method: "POST", target: "/v1/customers/TORM0001/bookings", user: "TORM0001", body: "{}", headers: key}, "invalid_user_id"},
		{call{method: "POST", target: "/v1/customers/TORC0001/bookings", user: "TORM0001", body: "{}", headers: key}, "invalid_event_id"},
		{call{method: "POST", target: "/v1/customers/TORC0001/swaps", user: "TORM0001", body: `{"newEventID":"TORM100519"}`, headers: key}, "invalid_event_id"},
		{call{method: "POST", target: "/v1/customers/TORC0001/swaps", user: "TORM0001", headers: key,
			body: `{"newEventID":"TORM100519","oldEventID":"TORM100519","newEventType":"seminar"}`}, "invalid_event_type"},
		{call{method: "DELETE", target: "/v1/customers/TORC0001/bookings/TORM100519?eventType=", user: "TORM0001"}, "invalid_event_type"},
	} {
		fake := new(restFake)
		if _, body := send(t, newRESTTest(fake), test.call); !strings.Contains(body, test.want) || len(fake.calledMethods()) != 0 {
			t.Errorf("%s %s: %s, want %s; cluster %v", test.call.method, test.call.target, body, test.want, fake.calledMethods())
		}
	}
}

// TestCitiesUnknown shows that requests with identifiers wait until the front end knows the cities,
// and are unavailable if the deadline comes first.
func TestCitiesUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, c := range validCalls {
			fake := &restFake{citiesUnknown: true}
			response, body := send(t, newRESTTest(fake, func(config *Config) { config.Deadline = 10 * time.Millisecond }), c)
			needCitiesWithoutUser := []string{"getCityLog", "browseEvents", "getChanges", "export", "listPlans", "getPlan", "getPlaces", "createAccountToken"}
			needsCities := c.user != "" || slices.Contains(needCitiesWithoutUser, name)
			if (response.StatusCode == 503) != needsCities || needsCities && (!strings.Contains(body, `"unavailable"`) || len(fake.calledMethods()) != 0) {
				t.Errorf("%s: %d %s; cluster %v", name, response.StatusCode, body, fake.calledMethods())
			}
		}
	})
}
