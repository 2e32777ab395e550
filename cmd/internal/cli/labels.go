package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"dems"
	"dems/client"
)

// LabelTimeout is how long output waits for its categories' labels. After that, it shows the category names instead.
const LabelTimeout = 2 * time.Second

// labelPause is how long lookups are skipped after one has failed, so that they don't delay every scan at the door.
const labelPause = time.Minute

// Labels looks up and caches the display labels of categories, which are stored in the drawings of seating plans. Every
// role can read those, including the door role.
type Labels struct {
	api    *client.Client
	plans  map[dems.EventKey]dems.PlanID // "" for an event without a seating plan
	styles map[dems.PlanID]map[string]dems.CategoryStyle
	failed time.Time // when a request last failed
}

// NewLabels returns Labels with an empty cache.
func NewLabels(api *client.Client) *Labels {
	return &Labels{
		api: api, plans: map[dems.EventKey]dems.PlanID{}, styles: map[dems.PlanID]map[string]dems.CategoryStyle{"": nil},
	}
}

// SetPlan records that event uses the seating plan id, so that Name doesn't have to request it. "" means no plan.
func (l *Labels) SetPlan(event dems.EventKey, id dems.PlanID) { l.plans[event] = id }

// KnowsPlan reports whether it is known which plan event has, if any.
func (l *Labels) KnowsPlan(event dems.EventKey) bool {
	_, known := l.plans[event]
	return known
}

// ForgetPlan drops the cached labels of the seating plan id.
func (l *Labels) ForgetPlan(id dems.PlanID) { delete(l.styles, id) }

// Name returns the label of category at event, or category itself if no label is available. Successful lookups are
// cached for each event and seating plan.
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
