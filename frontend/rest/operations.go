package rest

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// usualAnswerBytes is the initial buffer size for the most common responses. It fits an order with four tickets.
const usualAnswerBytes = 512

// operations serves the routes that a dems.Op describes.
type operations struct {
	cluster   executor
	schedules scheduleReader
	catalogue *knownCatalogue
	adviser   *adviser

	polled atomic.Pointer[polledEvent] // the last response to getEvent
}

// polledEvent caches the JSON of an event. Many clients poll the same event, and requests that shared a read have equal
// views, so the event is encoded only once for all of them.
type polledEvent struct {
	view dems.EventView
	body []byte
}

type executor interface {
	Do(ctx context.Context, command dems.Command) (frontend.Reply, error)
	Read(ctx context.Context, command dems.Command) (frontend.Reply, error)
}

// operate parses an operation, executes it on the cluster, and turns the result into the response.
func (o *operations) operate(ctx context.Context, x *exchange) error {
	command, err := o.parse(ctx, x)
	if err != nil {
		return err
	}
	x.ticket = command.Ticket
	x.ticketCode = command.Code
	command.Time = x.start.UTC().Truncate(time.Millisecond)
	var reply frontend.Reply
	err = x.pass.Do(ctx, []dems.Command{command}, func(ctx context.Context) (wasLong bool, err error) {
		reply, err = o.execute(ctx, x, command)
		return api.WasLongChange(&command, &reply.Result), err
	})
	if err != nil {
		return err
	}
	if err := o.reply(ctx, x, &command, &reply); err != nil {
		return err
	}
	x.attachQRCodes(&reply.Result)
	return nil
}

// execute sends command to the cluster, as a write or as a read.
func (o *operations) execute(ctx context.Context, x *exchange, command dems.Command) (frontend.Reply, error) {
	if command.Op.Mutates() {
		x.overdueAt = time.Now().Add(writePatience)
		return o.doChange(ctx, x, command)
	}

	read, err := o.readerFor(x, command)
	if err != nil {
		return frontend.Reply{}, err
	}
	return read(ctx)
}

// parse checks the syntax of an operation.
func (o *operations) parse(ctx context.Context, x *exchange) (dems.Command, error) {
	known, err := o.catalogue.get(ctx)
	if err != nil {
		return dems.Command{}, err
	}

	request := x.operation()
	return api.Parse(ctx, &known, o.catalogue, &request)
}

// reply turns reply, the cluster's result for command, into the response.
func (o *operations) reply(ctx context.Context, x *exchange, command *dems.Command, reply *frontend.Reply) error {
	result := &reply.Result
	x.describe(reply)
	if result.Replayed {
		x.header.Set("Idempotency-Replayed", "true")
	}
	if result.Code != dems.OK {
		refusal := *result
		refusal.Sequence = reply.Sequence // the result of a read has no Sequence of its own
		x.problem(o.adviser.AdviceFor(ctx, command, &refusal), &refusal)
		return nil
	}
	if api.Created(command.Op, result) {
		x.header.Set("Location", locationOf(command, result))
		x.status = http.StatusCreated
	}
	isRevised := result.Outcome == dems.Created || result.Outcome == dems.Updated
	isTagged := result.Order != nil || isRevised || command.Op == dems.GetEvent
	if revision := revisionOf(result); isTagged && revision != 0 {
		x.header["Etag"] = []string{dems.ETag(revision)}
	}
	hasCode := func(t dems.Ticket) bool { return t.Code != dems.TicketCode{} }
	if result.Order != nil || slices.ContainsFunc(result.Tickets, hasCode) {
		x.header["Cache-Control"] = noStore
	}
	if api.IsFrequent(command.Op, result) {
		x.header.Set("Content-Type", jsonType)
		x.output = api.AppendFrequent(slices.Grow(x.output, usualAnswerBytes), result)
		return nil
	}
	if command.Op == dems.GetEvent {
		return o.showEvent(x, result)
	}
	if command.Op == dems.GetBookingSchedule {
		x.header.Set("Content-Type", jsonType)
		return api.WriteSchedule(x, make([]byte, 0, usualAnswerBytes), result)
	}

	body := api.ResultBody(command.Op, result)
	result.Events = nil // body has a compact copy, so free the events while a slow client reads
	return x.encode(body)
}

// showEvent turns the result of getEvent into the response.
func (o *operations) showEvent(x *exchange, result *dems.Result) error {
	polled := o.polled.Load()
	if polled == nil || polled.view != result.Event {
		body, err := json.Marshal(api.ResultBody(dems.GetEvent, result), jsontext.AllowInvalidUTF8(true))
		if err != nil {
			return err
		}
		polled = &polledEvent{view: result.Event, body: body}
		o.polled.Store(polled)
	}
	x.showShared(polled.body)
	return nil
}

// locationOf returns the URL path of the resource that command has created, for the Location header.
func locationOf(command *dems.Command, result *dems.Result) string {
	lookup, creates := command.Lookup(), command.Op.Describe().Creates
	switch {
	case command.Op == dems.AddType:
		return typesPath
	case command.Op == dems.PutPlan:
		return command.Target()
	// Checking out all guests has no single ticket to point to, so point to the event.
	case command.All:
		lookup.Op = dems.GetEvent
	case creates != 0 && len(result.Tickets) > 0:
		lookup.Op, lookup.Ticket = creates, result.Tickets[0].Number
	}

	return strings.ReplaceAll(lookup.Target(), "|", "%7C") // the only character of an ID that a URL cannot have
}

// describe sets the headers that give the log index of reply, and how many nodes agreed on it.
func (x *exchange) describe(reply *frontend.Reply) {
	if reply.Sequence > 0 {
		x.header.Set("Dems-Sequence", strconv.FormatUint(reply.Sequence, 10))
	}
	if reply.Asked > 0 {
		x.header.Set("Dems-Votes", strconv.Itoa(reply.Agreeing)+"/"+strconv.Itoa(reply.Asked))
	}
}
