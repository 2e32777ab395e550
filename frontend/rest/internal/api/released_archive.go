package api

import (
	"bytes"
	"net/http"

	"github.com/go-json-experiment/json"

	"dems"
)

// fewOrders is how many orders of an archive every receiver takes in one message: at most 20 KB.
const fewOrders = 100

// AppendChange appends a change of the feed as the client of a request can use it. spill is that of Change.AppendJSON.
//
// The relays of versions 0.3.0 to 0.6.0 divide only the lists at the top of a change. A long list of orders inside
// archived would stop them for good at a receiver that refuses large bodies, so they get it as archivedOrders.
func AppendChange(dst []byte, request *http.Request, change *dems.Change, spill func([]byte) []byte) []byte {
	switch {
	case change.Archived == nil || !isClientBeforeLevel7(request):
		return change.AppendJSON(dst, spill)
	case len(change.Archived.Orders) <= fewOrders:
		return appendWithoutPolicy(dst, change, spill)
	}

	rest := *change
	rest.Archived = &dems.Archived{Tickets: change.Archived.Tickets, Used: change.Archived.Used}
	dst = appendWithoutPolicy(dst, &rest, spill)
	dst = append(dst[:len(dst)-1], `,"archivedOrders":[`...)

	for i := range change.Archived.Orders {
		if i > 0 {
			dst = append(dst, ',')
		}
		order, _ := json.Marshal(&change.Archived.Orders[i]) // IDs and a number always have a JSON form
		dst = spill(append(dst, order...))
	}
	return append(dst, "]}"...)
}

// appendWithoutPolicy appends an archive without the member bookings. Clients before level 7 cannot read its value, and
// their manual tells a program that copies the state to stop at such a change.
func appendWithoutPolicy(dst []byte, change *dems.Change, spill func([]byte) []byte) []byte {
	const member = `,"bookings":"archive"`

	// The member stands before all lists, so it is there by the first spill.
	start, isCut := len(dst), false
	cut := func(output []byte) []byte {
		if !isCut {
			output, isCut = append(output[:start], bytes.Replace(output[start:], []byte(member), nil, 1)...), true
		}
		return output
	}
	return cut(change.AppendJSON(dst, func(output []byte) []byte { return spill(cut(output)) }))
}

func isClientBeforeLevel7(request *http.Request) bool {
	return IsClientBeforeLevel6(request) || request.UserAgent() == "dems-client/0.6.0"
}
