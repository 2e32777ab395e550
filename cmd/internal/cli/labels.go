package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dems"
	"dems/client"
)

// LabelTimeout is how long output waits for the labels of its categories. Without them it has their IDs.
const LabelTimeout = 2 * time.Second

// labelPause is how long nothing is asked after a failure, so that a queue at the door does not wait at every scan.
const labelPause = time.Minute

// Labels finds the labels that the drawings of plans give their categories. Every role may read those, doors too.
type Labels struct {
	api    *client.Client
	plans  map[dems.EventKey]dems.PlanID // "" for an event without one
	styles map[dems.PlanID]map[string]dems.CategoryStyle
	failed time.Time // when a request last did
}

// NewLabels returns Labels that know nothing yet.
func NewLabels(api *client.Client) *Labels {
	return &Labels{
		api: api, plans: map[dems.EventKey]dems.PlanID{}, styles: map[dems.PlanID]map[string]dems.CategoryStyle{"": nil},
	}
}

// SetPlan saves the request for the plan of event. id is "" for an event without one.
func (l *Labels) SetPlan(event dems.EventKey, id dems.PlanID) { l.plans[event] = id }

// KnowsPlan reports whether it is known which plan event has, if any.
func (l *Labels) KnowsPlan(event dems.EventKey) bool {
	_, known := l.plans[event]
	return known
}

// ForgetPlan has the labels of a plan read again when they are next needed.
func (l *Labels) ForgetPlan(id dems.PlanID) { delete(l.styles, id) }

// Name returns the label of an event's category, or else the category. It asks once for each event and plan, unless
// that fails.
func (l *Labels) Name(ctx context.Context, event dems.EventKey, category string) string {
	if category == "" || !event.Valid() || ctx.Err() != nil {
		return category
	}
	ctx, cancel := context.WithTimeout(ctx, LabelTimeout)
	defer cancel()

	mayAsk := time.Since(l.failed) >= labelPause

	id, known := l.plans[event]
	if !known && mayAsk {
		view, err := l.api.Places(ctx, event)
		switch {
		case err == nil:
			id = view.Plan
		case errors.Is(err, dems.PlanNotFound), errors.Is(err, dems.EventNotFound):
		default:
			l.failed = time.Now()
			return category
		}
		l.plans[event] = id
	}

	if _, known := l.styles[id]; !known && mayAsk {
		switch view, err := l.api.GetPlan(ctx, id); {
		case err == nil:
			l.styles[id] = cmp.Or(view.Plan.Drawing, new(dems.Drawing)).Categories
		case errors.Is(err, dems.PlanNotFound): // an old change can name a plan that has been removed
			l.styles[id] = nil
		default:
			l.failed = time.Now()
		}
	}
	return cmp.Or(l.styles[id][category].Label, category)
}
