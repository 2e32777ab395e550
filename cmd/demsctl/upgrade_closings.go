package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/ending"
	"dems/internal/feature"
	"dems/internal/importing/importer"
	"dems/internal/program/zone"
	"dems/internal/wait"
)

// After the upgrade to feature.OneEnd, some events end a day earlier. Their managers may have relied on the later end,
// so cluster upgrade lists the events whose sales are affected.

// describeEarlierClosings returns a paragraph on the upcoming events whose sales close earlier at level to than at
// level from, or "" if that upgrade cannot affect any. An error is reported in the paragraph, because it is no reason
// to prevent the upgrade.
func describeEarlierClosings(ctx context.Context, api *client.Client, from, to cluster.Level) string {
	// Below feature.Seasons, no setting closes sales, and an upgrade turns none on.
	if !feature.Has(from, feature.Seasons) || !feature.Begins(from, to, feature.OneEnd) {
		return ""
	}

	c := closings{before: ending.RuleAt(from), after: ending.RuleAt(to), now: time.Now()}
	lines, err := c.list(ctx, api)
	switch {
	case err != nil:
		return "Could not check whether the sales of any event will close earlier: " + cli.Printable(err.Error())
	case len(lines) == 0:
		return "No upcoming event will stop selling earlier after the upgrade."
	}
	return fmt.Sprintf("At level %d, the sales of these events close earlier:\n%s"+
		"If an event really lasts until the next day, move its --end-date there with demsctl event add.",
		feature.OneEnd.Level(), strings.Join(lines, ""))
}

// closings compares when sales close before and after an upgrade.
type closings struct {
	before, after ending.Rule
	now           time.Time

	settings dems.Settings
	zones    map[dems.City]*time.Location
}

// list returns a line for each event whose sales have not closed yet, and close earlier after the upgrade.
func (c *closings) list(ctx context.Context, api *client.Client) (lines []string, _ error) {
	if err := c.readCatalogue(ctx, api); err != nil {
		return nil, err
	}
	if !c.settings.ClosesAtEnd() && !c.settings.ClosesWhenOver() {
		return nil, nil
	}
	wait.For(ctx, importer.MaxPageAge) // Browse can lag, so wait until it includes all earlier writes

	// Before the upgrade, closeAtEnd can keep an event on sale for a day after it is over.
	wanted := dems.Browse{From: dems.FirstDayNotOver(c.now.AddDate(0, 0, -1)), Limit: dems.MaxPage}
	for more := true; more; more = wanted.After != (dems.EventKey{}) {
		page, err := api.Browse(ctx, wanted)
		if err != nil {
			return nil, err
		}
		for i := range page.Events {
			if line := c.describe(&page.Events[i]); line != "" {
				lines = append(lines, line)
			}
		}
		wanted.After = page.Next
	}
	return lines, nil
}

// readCatalogue reads the settings and the time zones.
func (c *closings) readCatalogue(ctx context.Context, api *client.Client) error {
	settings, err := api.Settings(ctx)
	if err != nil {
		return err
	}
	registry, err := api.Registry(ctx)
	if err != nil {
		return err
	}

	c.settings, c.zones = settings.Settings, make(map[dems.City]*time.Location)
	for _, city := range registry.Zones {
		location, err := zone.Load(city.Zone)
		if err != nil { // as the nodes do, assume the last zone in which a day ends
			location = time.FixedZone("UTC-12", cluster.MinOffset*60)
		}
		c.zones[city.City] = location
	}
	return nil
}

// describe returns the line of an event, or "" if it is not affected.
func (c *closings) describe(event *dems.EventBody) string {
	before, after := c.closingOf(event, c.before), c.closingOf(event, c.after)
	if !after.Before(before) || !c.now.Before(before) {
		return ""
	}

	zone := c.zones[event.ID.City]
	if zone == nil {
		zone = time.UTC
	}

	const layout = "Mon 2006-01-02 15:04 MST"
	name, closes := event.Key().String(), after.In(zone).Format(layout)
	if event.Title != "" {
		name += " (" + cli.Printable(event.Title) + ")"
	}
	if !c.now.Before(after) {
		closes = "immediately"
	}
	return fmt.Sprintf("  %s: %s instead of %s\n", name, closes, before.In(zone).Format(layout))
}

// closingOf returns when the sales of an event close under a rule, or the zero Time if they never do.
func (c *closings) closingOf(event *dems.EventBody, rule ending.Rule) time.Time {
	var moments []time.Time
	switch zone := c.zones[event.ID.City]; {
	case !event.Closes.IsZero():
		moments = append(moments, event.Closes)
	case c.settings.ClosesAtEnd() && zone != nil:
		end := rule.LocalEnd(event.ID, &event.Details)
		moments = append(moments, time.Date(end.Year(), end.Month(), end.Day(), end.Hour(), end.Minute(), 0, 0, zone))
	}
	if c.settings.ClosesWhenOver() {
		moments = append(moments, rule.OverAt(event.ID, &event.Details))
	}

	if len(moments) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(moments, time.Time.Compare)
}
