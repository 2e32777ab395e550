package batch

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"strconv"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// answerEncoder encodes the answers to lines. An answer contains the status and the body that a single request would
// get, and fields that correspond to that request's response headers.
type answerEncoder struct {
	advise func(*dems.Command, *dems.Result) string

	output []byte
	count  int // of answers in output

	// problems caches the JSON of each error code with its default advice. It lacks the closing brace, so that a
	// sequence can be appended.
	problems map[dems.Code][]byte
}

// reset empties the output. It frees the buffer if a large answer has made it grow.
func (a *answerEncoder) reset() {
	a.output, a.count = a.output[:0], 0
	if cap(a.output) > 2*api.PieceBytes {
		a.output = nil
	}
}

// result adds the answer to line number, whose command has the result replies.Results[0].
func (a *answerEncoder) result(number int, command *dems.Command, replies *frontend.Replies) {
	result := &replies.Results[0]
	sequence := cmp.Or(result.Sequence, replies.Sequence) // a read that was executed alone has no Sequence

	status := http.StatusOK
	if result.Code != dems.OK {
		status = api.StatusOf(result.Code)
	} else if api.Created(command.Op, result) {
		status = http.StatusCreated
	}

	a.begin(number, status)
	a.describe(sequence, replies.Agreeing, replies.Asked)
	if result.Replayed {
		a.text(`,"replayed":true`)
	}

	a.text(`,"body":`)
	switch {
	case result.Code != dems.OK:
		result.Sequence = sequence
		a.problemBody(result, a.advise(command, result), sequence)
	case api.IsFrequent(command.Op, result):
		a.output = api.AppendFrequent(a.output, result)
	default:
		a.value(api.ResultBody(command.Op, result))
	}
	a.text("}\n")
}

// page adds an answer with a page of events.
func (a *answerEncoder) page(number int, reply *frontend.Reply, limit int) {
	a.begin(number, http.StatusOK)
	a.describe(reply.Sequence, reply.Agreeing, reply.Asked)
	a.text(`,"body":`)
	a.value(reply.Result.PageBody(limit))
	a.text("}\n")
}

// problem adds the answer for failure, an error from the front end itself instead of a result from the nodes.
func (a *answerEncoder) problem(number int, failure *dems.Error, detail string) {
	a.begin(number, api.StatusOf(failure.Code))
	a.text(`,"body":`)
	a.problemBody(&dems.Result{Code: failure.Code, Item: failure.Item}, detail, 0)
	a.text("}\n")
}

func (a *answerEncoder) begin(number, status int) {
	a.count++
	a.number(`{"line":`, uint64(number))
	a.number(`,"status":`, uint64(status))
}

// describe adds the fields that correspond to the headers Dems-Sequence and Dems-Votes.
func (a *answerEncoder) describe(sequence uint64, agreeing, asked int) {
	if sequence > 0 {
		a.number(`,"sequence":`, sequence)
	}
	if asked > 0 {
		a.number(`,"votes":"`, uint64(agreeing))
		a.number("/", uint64(asked))
		a.text(`"`)
	}
}

// problemBody adds the RFC 9457 error body for refusal.
func (a *answerEncoder) problemBody(refusal *dems.Result, detail string, sequence uint64) {
	code := refusal.Code
	// These errors have additional fields, so they can't come from the cache.
	if refusal.Item != nil || len(refusal.Tickets) > 0 || refusal.Party.Places != "" || code == dems.WrongEvent {
		problem := code.Problem(api.StatusOf(code), detail).With(refusal)
		problem.Sequence = sequence
		a.value(&problem)
		return
	}

	isUsual := detail == code.Advice()
	if known := a.problems[code]; isUsual && known != nil {
		a.output = append(a.output, known...)
	} else {
		start := len(a.output)
		a.value(code.Problem(api.StatusOf(code), detail))
		a.output = a.output[:len(a.output)-len("}")]
		if isUsual {
			a.remember(code, a.output[start:])
		}
	}

	if sequence > 0 {
		a.number(`,"sequence":`, sequence)
	}
	a.text("}")
}

func (a *answerEncoder) remember(code dems.Code, problem []byte) {
	if a.problems == nil {
		a.problems = map[dems.Code][]byte{}
	}
	a.problems[code] = bytes.Clone(problem)
}

func (a *answerEncoder) text(text string) { a.output = append(a.output, text...) }

func (a *answerEncoder) number(before string, number uint64) {
	a.output = strconv.AppendUint(append(a.output, before...), number, 10)
}

// value adds the JSON of a body.
func (a *answerEncoder) value(body any) {
	buffer := bytes.NewBuffer(a.output)
	if err := json.MarshalWrite(buffer, body, jsontext.AllowInvalidUTF8(true)); err != nil {
		panic(err) // encoding a response body can't fail
	}
	a.output = buffer.Bytes()
}
