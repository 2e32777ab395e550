package rest

import (
	"context"
	"net/http"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
)

// maxTrimAhead is how far in the future the cutoff time of a trim may be. It allows for clock errors and any time zone.
// A later time is more likely to be a mistyped year than a wish to delete the whole history.
const maxTrimAhead = 25 * time.Hour

// trimBody is the body of POST /v1/history/trim.
type trimBody struct {
	Before string `json:"before"`
}

// historyRoutes returns the routes that change the history.
func (a *administration) historyRoutes() []route {
	return []route{
		{method: http.MethodPost, path: "/v1/history/trim", may: operators, audited: true, body: bodyOf[trimBody],
			serve: a.trim},
	}
}

// trim deletes the history before the requested time, on all nodes.
func (a *administration) trim(ctx context.Context, x *exchange) error {
	text := input.Trim(x.body.(*trimBody).Before)
	x.auditFields = []any{"before", text[:min(len(text), cluster.MaxNameBytes)]}

	before, err := trimTime(text, a.now())
	if err != nil {
		return err
	}

	changed, err := a.change(ctx, x, cluster.Change{Kind: cluster.TrimHistory, Before: before})
	trimmed := &changed.Trimmed
	x.describe(&frontend.Reply{Sequence: trimmed.Index})
	return x.answer(struct {
		Outcome       string        `json:"outcome"`
		Before        time.Time     `json:"before"`
		Segments      uint64        `json:"segments"`
		Records       uint64        `json:"records"`
		Level1Records uint64        `json:"level1Records"`
		After         dems.Position `json:"after"`
		Oldest        time.Time     `json:"oldest,omitzero"`
		Stopped       string        `json:"stopped,omitempty"`
	}{
		"trimmed", before, trimmed.Segments, trimmed.Records, trimmed.Level1Records, trimmed.After,
		trimmed.Oldest.UTC(), changed.Detail,
	}, err)
}

// trimTime parses and validates text as the cutoff time of a trim.
func trimTime(text string, now time.Time) (time.Time, error) {
	before, err := time.Parse(time.RFC3339, strings.Replace(strings.ToUpper(text), " ", "T", 1))
	switch {
	case text == "":
		return time.Time{}, api.Malformed(`before is missing. Send a body such as {"before":"2026-01-31T00:00:00Z"}.`)
	case err != nil || before.UnixMilli() <= 0:
		return time.Time{}, api.Malformed("before cannot be %s. Use a time after 1970 that includes its zone, such as "+
			"2026-01-31T00:00:00Z.", api.Shown(text))
	case before.After(now.Add(maxTrimAhead)):
		return time.Time{}, dems.Errorf(dems.MalformedRequest, "%s is in the future, so nothing was deleted. Check the date. "+
			"To delete all history, pass the current time.", before.UTC().Format(time.RFC3339))
	}
	return before.UTC().Truncate(time.Millisecond), nil
}
