package api

import (
	"bytes"
	"net/http"

	"github.com/go-json-experiment/json"

	"dems"
)

// fewOrders is the longest list of archived orders that is left unchanged for old clients. It takes at most 20 KB,
// which any webhook receiver accepts.
const fewOrders = 100

// AppendChange appends the JSON of change to dst, in a form that the client of request can use. spill is called now and
// then with the output so far. It may send that output, and returns the buffer in which to continue.
//
// The webhook relay (demsctl changes --post) splits a large change into several messages, but versions 0.3.0 to 0.6.0
// can split only top-level lists. A long list of orders inside "archived" would block such a relay permanently if its
// receiver rejects large bodies. These versions therefore get the list as the top-level field "archivedOrders".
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
		order, _ := json.Marshal(&change.Archived.Orders[i]) // encoding IDs and a number can't fail
		dst = spill(append(dst, order...))
	}
	return append(dst, "]}"...)
}

// appendWithoutPolicy appends change, which archives an event, without its removal policy "bookings":"archive". Clients
// before level 7 don't know that policy, and their manual tells applications that mirror the data to stop at a change
// with an unknown policy.
func appendWithoutPolicy(dst []byte, change *dems.Change, spill func([]byte) []byte) []byte {
	const member = `,"bookings":"archive"`

	// The field precedes all lists, so it has already been appended when spill is first called.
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
