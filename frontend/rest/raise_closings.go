package rest

import (
	"context"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/lookups"
	"dems/internal/feature"
)

// closingsKey is the key under which package lookups caches the result of readClosings.
type closingsKey struct{}

// addClosings adds the events whose sales the planned raise will close to status. The status is polled often, and is needed
// most while the nodes are in trouble. So the list is read within the budget of package lookups, and may be missing.
func (o *overview) addClosings(ctx context.Context, status *cluster.Status) {
	raise := status.Raise
	if raise == nil || !feature.Begins(status.Level, raise.Level, feature.CustomClosing) {
		return
	}

	at := time.Now()
	if raise.At.After(at) {
		at = raise.At
	}
	read := func(ctx context.Context) (*cluster.Closings, error) { return o.readClosings(ctx, at) }
	raise.Closings, _ = lookups.Get(ctx, &o.lookups, closingsKey{}, 0, read)
}

// readClosings returns the events with custom IDs that are over at the time at, and that nothing else has closed by then.
func (o *overview) readClosings(ctx context.Context, at time.Time) (*cluster.Closings, error) {
	catalogue, err := o.catalogue.fresh(ctx)
	if err != nil {
		return nil, err
	}

	closings := &cluster.Closings{Events: []cluster.ClosingEvent{}}
	browse := dems.Browse{Until: dems.FirstDayNotOver(at), Limit: dems.MaxPage}
	for hasMore := !catalogue.Settings.ClosesWhenOver(); hasMore; {
		reply, err := o.cluster.Browse(ctx, browse)
		if err != nil { // most likely, there are more past events than can be read in time
			closings.More = true
			break
		}

		events := reply.Result.Events
		for _, event := range events[:min(len(events), browse.Limit)] {
			if !isClosedByRaise(&catalogue.Catalogue, event, at) {
				continue
			}
			if len(closings.Events) == cluster.MaxClosings {
				// Keep the latest, because an event that is still running under a wrong date is among those.
				closings.Events, closings.More = closings.Events[1:], true
			}
			closings.Events = append(closings.Events, cluster.ClosingEvent{
				Event: event.Key, Title: event.Body().Title, Date: event.Start().Date,
			})
		}

		if hasMore = len(events) > browse.Limit; hasMore {
			browse.After = events[browse.Limit-1].Cursor()
		}
	}
	return closings, nil
}

// isClosedByRaise reports whether event is still on sale at the time at, but not with closeCustomWhenOver. It assumes that
// closeWhenOver is off.
func isClosedByRaise(catalogue *dems.Catalogue, event dems.EventView, at time.Time) bool {
	if !event.Key.ID.IsOwn() || !event.IsOver(at) {
		return false
	}
	if closes := event.Body().Closes; !closes.IsZero() {
		return closes.After(at)
	}
	return !catalogue.Settings.ClosesAtEnd() || catalogue.Zone(event.Key.ID.City) == ""
}
