package pages

import (
	"encoding/json/v2"
	"errors"
	"strconv"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
)

// newPage encodes reply, the nodes' result for browse. If expands is set, a seating plan includes a list of its seats.
// If the nodes rejected the request, newPage returns that as an error.
func newPage(reply *frontend.Reply, browse *dems.Browse, expands bool) (*Page, error) {
	content, err := contentOf(&reply.Result, browse, expands)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(content, json.Deterministic(true)) // drawings contain a Go map, and the ETag must be stable
	if err != nil {
		return nil, err
	}

	// Exclude the field "sequence" from the ETag, because it changes even if the events don't. Seating plans and seat
	// maps don't have that field.
	member := strconv.AppendUint([]byte(`"sequence":`), reply.Result.Sequence, 10)
	page := &Page{Body: body, Tag: []string{api.ContentTag(body, member)}}
	if reply.Sequence > 0 {
		page.Sequence = []string{strconv.FormatUint(reply.Sequence, 10)}
	}
	if reply.Asked > 0 {
		page.Votes = []string{strconv.Itoa(reply.Agreeing) + "/" + strconv.Itoa(reply.Asked)}
	}
	return page, nil
}

// contentOf returns the value to encode as the page's JSON.
func contentOf(result *dems.Result, browse *dems.Browse, expands bool) (any, error) {
	switch {
	case result.Code != dems.OK:
		return nil, &dems.Error{Code: result.Code}
	case browse.Subject == dems.BrowseEvents:
		return result.PageBody(browse.Limit), nil
	case browse.Subject == dems.BrowsePlaces && result.Map != nil:
		return result.Map, nil
	case browse.Subject == dems.BrowsePlans && browse.Plan == "":
		return map[string][]dems.Plan{"plans": result.Plans}, nil
	case browse.Subject == dems.BrowsePlans && len(result.Plans) == 1:
		if expands {
			return expand(result.Plans[0])
		}
		return map[string]dems.Plan{"plan": result.Plans[0]}, nil
	}
	return nil, errors.New("the result lacks the seating plan or the seat map")
}
