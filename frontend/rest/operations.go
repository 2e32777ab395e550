package rest

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// operations serves the routes that a dems.Op describes.
type operations struct {
	cluster executor
	cities  *knownCities
	adviser *adviser
}

type executor interface {
	Do(ctx context.Context, command dems.Command) (frontend.Reply, error)
	Read(ctx context.Context, command dems.Command) (frontend.Reply, error)
}

// operate checks the syntax of an operation, has the cluster do it, and makes its answer the
// response.
func (o *operations) operate(ctx context.Context, x *exchange) error {
	command, err := o.parse(ctx, x)
	if err != nil {
		return err
	}
	command.Time = x.start.UTC().Truncate(time.Millisecond)
	var reply frontend.Reply
	if command.Op.Mutates() {
		reply, err = o.doChange(ctx, x, command)
	} else {
		reply, err = o.cluster.Read(ctx, command)
	}
	if err != nil {
		return err
	}
	return o.reply(x, &command, &reply)
}

// parse checks the syntax of an operation.
func (o *operations) parse(ctx context.Context, x *exchange) (dems.Command, error) {
	cities, err := o.cities.get(ctx)
	if err != nil {
		return dems.Command{}, err
	}

	request := x.operation()
	command, err := cities.Parse(request)
	if code := dems.CodeOf(err); code != dems.InvalidUserID && code != dems.InvalidEventID {
		return command, err
	}

	cities, err = o.cities.complete(ctx, cities, api.CitiesOf(x.route.op, request)...)
	if err != nil {
		return dems.Command{}, err
	}
	return cities.Parse(request)
}

// reply makes an answer of the cluster the response.
func (o *operations) reply(x *exchange, command *dems.Command, reply *frontend.Reply) error {
	result := &reply.Result
	x.describe(reply)
	if result.Replayed {
		x.header.Set("Idempotency-Replayed", "true")
	}
	if result.Code != dems.OK {
		x.problem(result.Code, o.adviser.AdviceFor(command, result.Code), reply.Sequence)
		return nil
	}
	if api.Created(command.Op, result) {
		lookup := command.Lookup()
		x.header.Set("Location", lookup.Target())
		x.status = http.StatusCreated
	}
	if result.Event.Revision != 0 && (command.Op == dems.AddEvent || command.Op == dems.GetEvent) {
		x.header.Set("ETag", dems.ETag(result.Event.Revision))
	}
	return x.encode(api.ResultBody(command.Op, result))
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
