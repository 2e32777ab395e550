package rest

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"dems"
	"dems/frontend"
)

// operate checks the syntax of an operation, has the cluster do it, and makes its answer the
// response.
func (h *Handler) operate(ctx context.Context, x *exchange) error {
	command, err := h.parse(ctx, x)
	if err != nil {
		return err
	}
	command.Time = x.start.UTC().Truncate(time.Millisecond)
	var reply frontend.Reply
	if command.Op.Mutates() {
		reply, err = h.doChange(ctx, x, command)
	} else {
		reply, err = h.cluster.Read(ctx, command)
	}
	if err != nil {
		return err
	}
	return h.reply(x, &command, &reply)
}

// reply makes an answer of the cluster the response.
func (h *Handler) reply(x *exchange, command *dems.Command, reply *frontend.Reply) error {
	result := &reply.Result
	x.describe(reply)
	if result.Replayed {
		x.header.Set("Idempotency-Replayed", "true")
	}
	if result.Code != dems.OK {
		x.problem(result.Code, h.adviceFor(command, result.Code), reply.Sequence)
		return nil
	}
	if created(command.Op, result) {
		lookup := command.Lookup()
		x.header.Set("Location", lookup.Target())
		x.status = http.StatusCreated
	}
	if result.Event.Revision != 0 && (command.Op == dems.AddEvent || command.Op == dems.GetEvent) {
		x.header.Set("ETag", dems.ETag(result.Event.Revision))
	}
	return x.encode(resultBody(command.Op, result))
}

// describe sets the headers that say how an answer came about.
func (x *exchange) describe(reply *frontend.Reply) {
	if reply.Sequence > 0 {
		x.header.Set("Dems-Sequence", strconv.FormatUint(reply.Sequence, 10))
	}
	if reply.Asked > 0 {
		x.header.Set("Dems-Votes", strconv.Itoa(reply.Agreeing)+"/"+strconv.Itoa(reply.Asked))
	}
}

// created reports whether a successful operation has made something new.
func created(op dems.Op, result *dems.Result) bool {
	effect := op.Describe().Effect
	return effect == dems.Adds || effect == dems.AddsOrChanges && result.Outcome == dems.Created
}
