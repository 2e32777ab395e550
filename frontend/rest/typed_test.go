package rest

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"dems"
	"dems/frontend"
)

// The tests of this file send input as people type and save it.

// commandOf returns the command that reaches the cluster for a call.
func commandOf(t *testing.T, c call) dems.Command {
	t.Helper()

	fake := new(restFake)
	response, body := send(t, newRESTTest(fake), c)
	if response.StatusCode >= 300 {
		t.Fatalf("%#v: %d %s", c, response.StatusCode, body)
	}
	return fake.command(t)
}

// wantSame checks that a change to the valid call of an operation does not change its command.
func wantSame(t *testing.T, name string, change func(*call)) {
	t.Helper()

	changed := validCalls[name].with(change)
	got, want := commandOf(t, changed), commandOf(t, validCalls[name])
	if got != want {
		t.Errorf("%#v gives %+v, want %+v", changed, got, want)
	}
}

func TestBodyWithByteOrderMark(t *testing.T) {
	for charset, saved := range map[string]encoding.Encoding{
		"utf-8":    unicode.UTF8BOM,
		"utf-16":   unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		body, err := saved.NewEncoder().String(validCalls["bookEvent"].body + "\r\n")
		if err != nil {
			t.Fatal(err)
		}

		for _, contentType := range []string{jsonType, jsonType + "; charset=" + charset} {
			wantSame(t, "bookEvent", func(c *call) { c.body, c.contentType = body, contentType })
		}
	}
}

func TestSpellingsOfTheCharset(t *testing.T) {
	for _, charset := range []string{"utf8", "UTF8", `"utf8"`, "utf_8", "utf-8-sig", "US-ASCII"} {
		wantSame(t, "addEvent", func(c *call) { c.contentType = "application/json;charset=" + charset })
	}
}

func TestInvisibleSpaceAroundValues(t *testing.T) {
	wantSame(t, "bookEvent", func(c *call) { c.user += "\xa0" }) // a no-break space in Latin-1

	// No-break, narrow, ideographic and zero-width spaces, a left-to-right mark, a word joiner, a byte order mark, and
	// a soft hyphen.
	for _, space := range []string{"\u00a0", "\u202f", "\u3000", "\u200b", "\u200e", "\u2060", "\ufeff", " \u00ad"} {
		wantSame(t, "bookEvent", func(c *call) {
			c.user = space + c.user + space
			c.body = `{"eventType":"seminar` + space + `","eventID":"` + space + `TORM100519` + space + `"}`
		})

		inURL := strings.NewReplacer("_", url.PathEscape(space))
		wantSame(t, "cancelEvent", func(c *call) {
			c.target = inURL.Replace("/v1/customers/_MTLC0001_/bookings/TORM100519_?eventType=_seminar")
		})
		wantSame(t, "removeEvent", func(c *call) {
			c.target = inURL.Replace("/v1/events/seminar_/TORM100519?bookings=cancel")
		})
	}
}

// browsingFake notes what is browsed for.
type browsingFake struct {
	restFake
	asked dems.Browse
}

func (f *browsingFake) Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error) {
	f.asked = browse
	return f.restFake.Browse(ctx, browse)
}

func TestSpellingsOfFilters(t *testing.T) {
	firstOfMay := dems.Date{Year: 30, Month: 5, Day: 1} // 2030

	// %C2%A0 is a no-break space, %E2%80%93 an en dash, and %0A a line break.
	for query, want := range map[string]dems.Browse{
		"available=True":                    {Available: true},
		"available=TRUE%C2%A0":              {Available: true},
		"available=1":                       {Available: true},
		"available=False":                   {},
		"available=0":                       {},
		"from=2030-5-1":                     {From: firstOfMay},
		"until=2030/05/01":                  {Until: firstOfMay},
		"from=+2030%E2%80%935%E2%80%931%0A": {From: firstOfMay},
		"city=tor%C2%A0":                    {City: dems.City{'T', 'O', 'R'}},
	} {
		fake := new(browsingFake)
		_, body := send(t, NewHandler(fake, Config{}), call{method: "GET", target: "/v1/events?" + query})

		want.Limit = dems.DefaultPage
		if fake.asked != want {
			t.Errorf("%s asks for %+v, want %+v: %s", query, fake.asked, want, body)
		}
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	get := func(target string) call { return call{method: "GET", target: target} }
	add := func(body string) call { return validCalls["addEvent"].with(func(c *call) { c.body = body }) }
	book := func(body, contentType string) call {
		return validCalls["bookEvent"].with(func(c *call) { c.body, c.contentType = body, contentType })
	}

	for _, test := range []struct {
		call  call
		code  dems.Code
		cause string
	}{
		{get("/v1/events/"), dems.NotFound, `trailing slash. Use \"/v1/events\"`},
		{get("/v1/customers/MTLC0001/swaps/"), dems.NotFound, "trailing slash"},
		{get("/v1/customers//bookings"), dems.NotFound, "two slashes"},
		{get("/events"), dems.NotFound, `Use \"/v1/events\"`},
		{get("/v1/Events"), dems.NotFound, "lowercase"},
		{get("/v1/nothing/"), dems.NotFound, dems.NotFound.Advice()},
		{get("/v1/events?from=01/05/2030"), dems.MalformedRequest, "such as 2019-05-01"},
		{get("/v1/events?from=30-5-1"), dems.MalformedRequest, "such as 2019-05-01"},
		{book(`{"eventType":null}`, ""), dems.MalformedRequest, `\"eventType\" is null, but it must be a JSON string`},
		{book(`{"eventID":"TORM100519"}`, ""), dems.InvalidEventType, "eventType is missing"},
		{book(`{"eventID":"TORM\u200b100519"}`, ""), dems.InvalidEventID, `TORM\\u200b100519`},
		{book(`{"eventID":"TOR\u041c100519"}`, ""), dems.InvalidEventID, "U+041C is not ASCII"}, // a Cyrillic M
		{add(`{"capacity":30.0}`), dems.InvalidCapacity, "decimal point"},
		{book("\xff\xfe\x00\x00{\x00\x00\x00}\x00\x00\x00", ""), dems.MalformedRequest, "UTF-32"},
		{book("{\x00}\x00", ""), dems.MalformedRequest, "UTF-16 without a byte order mark"},
		{book("{\x00}\x00", jsonType+";charset=utf-16le"), dems.UnsupportedMediaType, "byte order mark"},
		{book("{}", jsonType+";charset=latin1"), dems.UnsupportedMediaType, `charset \"latin1\"`},
	} {
		_, body := send(t, newRESTTest(new(restFake)), test.call)
		if !strings.Contains(body, test.code.String()) || !strings.Contains(body, test.cause) {
			t.Errorf("%s %q: %s, want %s: %s", test.call.target, test.call.body, body, test.code, test.cause)
		}
	}
}

// A header that is a valid key is used unchanged. A quoted string that isn't, because it has spaces or exceeds 128
// bytes with its quotes, is replaced by a hash.
func TestQuotedIdempotencyKey(t *testing.T) {
	keyOf := func(header string) string {
		c := validCalls["bookEvent"].with(func(c *call) { c.headers = []string{"Idempotency-Key", header} })
		return commandOf(t, c).Key
	}

	seen := map[string]bool{}
	for _, header := range []string{`ab`, `"ab"`, `""`, `"a\"b"`, `"a%20b"`, `a%20b`} {
		seen[header] = true
		if keyOf(header) != header {
			t.Errorf("the valid key %s became %s", header, keyOf(header))
		}
	}

	for _, content := range []string{
		`a b`, `a  b`, ` a b`, `a \"b\"`, `a \\b`, strings.Repeat("k", 128), strings.Repeat(" ", 128),
	} {
		key := keyOf(`"` + content + `"`)
		if !dems.ValidKey(key) || seen[key] {
			t.Errorf(`"%s" became %q, which is invalid or stands for another key`, content, key)
		}
		seen[key] = true
	}

	// A retry may reach a front end of another version, so this must never change. It is the SHA-256 of `a b`.
	const fixed = "quoted:c8687a08aa5d6ed2044328fa6a697ab8e96dc34291e8c2034ae8c38e6fcc6d65"
	if keyOf(`"a b"`) != fixed {
		t.Errorf(`"a b" became %s, want %s`, keyOf(`"a b"`), fixed)
	}
}
