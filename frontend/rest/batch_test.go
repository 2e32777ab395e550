package rest

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/test/draw"
)

const bookLine = `{"op":"bookEvent","customerID":"MTLC0001","eventID":"TORM100519","eventType":"seminar"}`

// lineAnswer is an answer of a batch.
type lineAnswer struct {
	Line     int            `json:"line"`
	Status   int            `json:"status"`
	Sequence uint64         `json:"sequence"`
	Votes    string         `json:"votes"`
	Replayed bool           `json:"replayed"`
	Body     jsontext.Value `json:"body"`
}

func (a lineAnswer) String() string { return fmt.Sprint(a.Line, ":", a.Status) }

func decodeAnswers(t *testing.T, text string) (answers []lineAnswer) {
	t.Helper()
	for line := range strings.Lines(text) {
		var answer lineAnswer
		if err := json.Unmarshal([]byte(line), &answer, json.RejectUnknownMembers(true)); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		answers = append(answers, answer)
	}
	return answers
}

func batchCall(body string) call {
	return call{method: "POST", target: batchPath, user: "TORM0001", contentType: api.LinesType, body: body}
}

// sendBatch returns the answers to a batch. It checks that openapi.json describes them.
func sendBatch(t *testing.T, fake *restFake, body string) []lineAnswer {
	t.Helper()
	response, text := send(t, newRESTTest(fake), batchCall(body))
	if response.StatusCode != http.StatusOK {
		t.Fatalf("status %d: %s", response.StatusCode, text)
	}
	return decodeAnswers(t, text)
}

// wantAnswers compares got with a list of "line number:status", such as "1:201 2:400".
func wantAnswers(t *testing.T, got []lineAnswer, want string) {
	t.Helper()
	if fmt.Sprint(got) != "["+want+"]" {
		t.Fatalf("answers %v, want [%s]", got, want)
	}
}

func lineOf(command *dems.Command) string {
	return fmt.Sprintf(`{"op":%q%s}`, command.Op, command.AppendMembers(nil, command.Op.Parameters()))
}

// Each operation, sent as a line in the format of the logs, must yield the same command and response as a single
// request.
func TestLinesAreSingleRequests(t *testing.T) {
	for _, op := range dems.Ops() {
		for _, code := range []dems.Code{dems.OK, dems.EventFull, dems.InvalidCapacity} {
			command, err := draw.Cities.Parse(draw.ExtendedRequest(op))
			if err != nil {
				t.Fatal(err)
			}
			reply := agreed(command)
			reply.Result.Code, reply.Result.Replayed = code, code == dems.EventFull // one of the cases is also a replay
			fake := &restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) { return reply, nil }}

			single := &exchange{request: new(http.Request), response: response{header: http.Header{}, status: http.StatusOK}}
			if err := NewHandler(fake, Config{}).operations.reply(t.Context(), single, &command, &reply); err != nil {
				t.Fatal(err)
			}

			// The sequence 812 and the votes 2/3 come from agreed.
			for _, got := range sendBatch(t, fake, strings.Repeat(lineOf(&command)+"\n", 2)) {
				if got.Status != single.status || string(got.Body) != string(single.output) || got.Sequence != 812 ||
					got.Votes != "2/3" || got.Replayed != reply.Result.Replayed {
					t.Errorf("%s: got %#v, want %d %s", op, got, single.status, single.output)
				}
			}
			if len(fake.commands) != 2 || lineOf(&fake.commands[1]) != lineOf(&command) ||
				fake.commands[1].By != command.By || fake.commands[1].Time.UnixMilli() != restTime.UnixMilli() {
				t.Errorf("%s: the cluster got %+v", op, fake.commands)
			}
		}
	}
}

func TestLineClearsDetailsAndHasAKey(t *testing.T) {
	fake := &restFake{}
	sendBatch(t, fake,
		`{"key":"k\u0031","title":null,"ifMatch":7,"eventID":"torm100519","eventType":"seminar","op":"addEvent"}`)

	got := fake.command(t)
	if got.Key != "k1" || got.If.Revision != 7 || *got.Patch != *dems.NewPatch(dems.Details{}, dems.ParamTitle) { // \u0031 is an escaped 1
		t.Errorf("got %+v", got)
	}
}

func TestBatchAsPeopleSaveIt(t *testing.T) {
	longest := bookLine + strings.Repeat(" ", batch.MaxLineBytes-len(bookLine))
	// Line 1 has a byte order mark and CRLF. Lines 2 and 3 are blank, and get no answer. Line 4 has the maximum length,
	// lines 5 and 6 exceed it, and line 7 has no line break.
	text := "\ufeff" + bookLine + "\r\n\r\n  \n" + longest + "\r\n" +
		longest + " \n" + longest + longest + "\n" + bookLine

	wantAnswers(t, sendBatch(t, &restFake{}, text), "1:201 4:201 5:413 6:413 7:201")
	wantAnswers(t, sendBatch(t, &restFake{}, ""), "")
}

// badLines maps invalid lines to a part of the expected error response.
var badLines = map[string]string{
	`bookEvent`:                             "not valid JSON",
	`[` + bookLine + `]`:                    "a single JSON object",
	`{"op":"bookEvent",`:                    "ends in the middle",
	bookLine + `,`:                          "continues after",
	bookLine + bookLine:                     "continues after",
	"{\"op\":\"\xff\"}":                     "invalid UTF-8",
	`{}`:                                    "field with the name of an operation",
	`{"op":"BookEvent"}`:                    "no operation",
	`{"op":"bookEvent"}`:                    "customerID is missing",
	`{"op":"bookEvent","\u006fp":"x"}`:      "twice", // \u006f is an escaped o
	`{"op":"bookEvent","capacity":1}`:       "does not accept",
	`{"op":"bookEvent","by":"TORM0002"}`:    "does not accept",
	`{"op":"bookEvent","eventID":null}`:     "is null",
	`{"op":"bookEvent","eventID":{"a":1}}`:  "a JSON string",
	`{"op":"addEvent","capacity":"3"}`:      "a JSON number",
	`{"op":"browseEvents","available":"1"}`: "true or false",
	`{"op":"browseEvents","city":""}`:       "city must be one of",

	strings.Replace(bookLine, "TORM", "NYCM", 1):                                     "no city NYC",
	strings.Replace(bookLine, "}", `,"key":""}`, 1):                                  "invalid_idempotency_key",
	`{"op":"removeEvent","eventID":"TORM100519","eventType":"seminar","ifMatch":""}`: "ifMatch",
}

func TestBadLineGetsItsOwnError(t *testing.T) {
	for line, want := range badLines {
		answers := sendBatch(t, &restFake{}, bookLine+"\n"+line+"\n"+bookLine)

		wantAnswers(t, answers, "1:201 2:400 3:201")
		if !strings.Contains(string(answers[1].Body), want) {
			t.Errorf("%s: got %s, want %q", line, answers[1].Body, want)
		}
	}
}

// The cluster fails line 2 with each code. Only UpgradeRequired is an ordinary rejection, after which the stream
// continues with the malformed line 3 and the valid line 4.
func TestStreamEndsAtItsFirstFailure(t *testing.T) {
	for code, want := range map[dems.Code]string{
		dems.RateLimited: "1:201 2:429", dems.Unavailable: "1:201 2:503", dems.NoMajority: "1:201 2:503",
		dems.Indeterminate: "1:201 2:504", dems.Internal: "1:201 2:500",
		dems.UpgradeRequired: "1:201 2:409 3:400 4:201",
	} {
		fake := &restFake{}
		fake.answer = func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if len(fake.calledMethods()) == 2 {
				return frontend.Reply{}, &dems.Error{Code: code}
			}
			return agreed(command), nil
		}

		answers := sendBatch(t, fake, bookLine+"\n"+bookLine+"\n?\n"+bookLine)
		wantAnswers(t, answers, want)
		if len(answers) == 2 && len(fake.calledMethods()) != 2 {
			t.Errorf("%s: a later line reached the cluster", code)
		}
	}
}

// streamFake is a cluster that executes streams.
type streamFake struct {
	restFake
}

func (f *streamFake) DoSome(_ context.Context, commands []dems.Command) (frontend.Replies, error) {
	replies := frontend.Replies{Results: make([]dems.Result, len(commands)), Sequence: 3, Agreeing: 2, Asked: 3}
	for i := range commands {
		replies.Results[i] = agreed(commands[i]).Result
	}
	return replies, nil
}

func TestBatchIsRefusedAsAWhole(t *testing.T) {
	for want, change := range map[int]func(*call){
		http.StatusUnauthorized:         func(c *call) { c.user = "" },
		http.StatusBadRequest:           func(c *call) { c.user = "NYCM0001" },
		http.StatusUnsupportedMediaType: func(c *call) { c.contentType = jsonType },
		http.StatusOK:                   func(c *call) { c.contentType += "; charset=UTF-8" },
	} {
		c := batchCall(bookLine)
		change(&c)
		if response, body := send(t, newRESTTest(&restFake{}), c); response.StatusCode != want {
			t.Errorf("status %d, want %d: %s", response.StatusCode, want, body)
		}
	}
}

// repeated is a reader that repeats a text forever.
type repeated struct {
	text string
	read int
}

func (r *repeated) Read(buffer []byte) (int, error) {
	count := copy(buffer, r.text[r.read%len(r.text):])
	r.read += count
	return count, nil
}

// bookLines returns a batch of count bookings. The repeated text has many lines, so that each Read returns many.
func bookLines(count int) io.Reader {
	return io.LimitReader(&repeated{text: strings.Repeat(bookLine+"\n", 256)}, int64(count*(len(bookLine)+1)))
}

// BenchmarkBatchLine measures what the REST layer spends on a line.
func BenchmarkBatchLine(b *testing.B) { benchmarkLines(b, bookLines(b.N)) }

// BenchmarkOrderLine is BenchmarkBatchLine for an order.
func BenchmarkOrderLine(b *testing.B) {
	const line = `{"op":"putOrder","customerID":"MTLC0001","orderID":"order-1041",` + orderItems + "}\n"
	benchmarkLines(b, io.LimitReader(&repeated{text: strings.Repeat(line, 256)}, int64(b.N*len(line))))
}

func benchmarkLines(b *testing.B, lines io.Reader) {
	request := batchCall("").request()
	request.Body, request.ContentLength = io.NopCloser(lines), -1
	recorder := httptest.NewRecorder()
	recorder.Body = nil // discards the response

	b.ReportAllocs()
	NewHandler(&streamFake{}, Config{}).ServeHTTP(recorder, request)
}
