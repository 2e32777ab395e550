package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dems"
	"dems/client"
)

// The dates keep the groups independent, although removing an event can move its bookings to a later one. The events of
// unique groups come before all contended ones, so no booking is ever moved to them. Each contended group gets a span
// of spanDays days within one month. A team's spans ascend and follow all existing events, so its current group has no
// later events to move bookings to. No other events are in those months, so the monthly limit depends on the group
// alone.
const (
	uniqueYear    = 2050
	contendedYear = 2070
	lastMonth     = 99*12 + 12 // December 2099, as dems.Date.MonthNumber counts
	spanDays      = 4
	spansOfMonth  = 7 // days 1 to 28, which every month has
)

// Calendar knows the dates on which no events exist. It is safe for concurrent use.
type Calendar struct {
	cities dems.Cities
	taken  map[dems.EventKey]bool
	month  int // the first month for contended groups

	mu   sync.Mutex
	next int // how many candidates Event has tried
	from int // the first candidate's day; it depends on the seed, so that runs start apart
}

var errNoRoom = errors.New("traffic: events exist up to December 2099; remove those that earlier drills left behind")

// NewCalendar asks a front end for the cities and for all events of the three types.
func NewCalendar(ctx context.Context, api *client.Client, seed uint64) (*Calendar, error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return nil, fmt.Errorf("the cities cannot be read from the registry: %w", err)
	}
	if len(registry.Cities) == 0 {
		return nil, errors.New("the registry lists no cities; wait until a node has registered")
	}

	c := newCalendar(registry.Cities, nil, seed)
	for _, eventType := range dems.EventTypes {
		if err := c.avoidType(ctx, api, eventType.String()); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// avoidType asks for the events of a type, and keeps clear of them. The calendar must not be in use yet.
func (c *Calendar) avoidType(ctx context.Context, api *client.Client, name string) error {
	listed, err := api.As(manager(c.cities[0].City, 1)).ListEventsOfType(ctx, name)
	if err != nil {
		return fmt.Errorf("the existing events cannot be listed: %w", err)
	}

	for _, event := range listed.Events {
		c.avoid(event.Key(), cmp.Or(event.Date, event.ID.Date))
	}
	return nil
}

func (c *Calendar) avoid(key dems.EventKey, date dems.Date) {
	c.taken[key] = true
	c.month = max(c.month, date.MonthNumber()+1)
}

func newCalendar(cities dems.Cities, existing []dems.EventKey, seed uint64) *Calendar {
	c := &Calendar{
		cities: cities, taken: make(map[dems.EventKey]bool), from: int(seed % 7000),
		month: dems.Date{Year: contendedYear - 2000, Month: 1}.MonthNumber(),
	}
	for _, key := range existing {
		c.avoid(key, key.ID.Date)
	}
	return c
}

// Event returns an event that neither exists nor was returned before; false if there is none.
func (c *Calendar) Event() (dems.EventKey, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	begin, end := yearBegins(uniqueYear), yearBegins(contendedYear)
	days, ofDay := int(end.Sub(begin)/(24*time.Hour)), len(dems.EventTypes)*len(c.cities)*int(dems.Evening)
	for c.next < days*ofDay {
		day, at := (c.from+c.next/ofDay)%days, c.next%ofDay
		c.next++
		key := pair{dems.EventTypes[at%3], c.cities[at/3%len(c.cities)].City}.event(moment{
			date: dateOf(begin.AddDate(0, 0, day)), slot: dems.Morning + dems.Slot(at/3/len(c.cities)),
		})
		if !c.taken[key] {
			return key, true
		}
	}
	return dems.EventKey{}, false
}

func yearBegins(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }

func dateOf(day time.Time) dems.Date {
	return dems.Date{Year: uint8(day.Year() - 2000), Month: uint8(day.Month()), Day: uint8(day.Day())}
}

type moment struct {
	date dems.Date
	slot dems.Slot
}

// span returns the dates and time slots for a team's next contended group, in order. before is how many groups the team
// has had. It returns false if the dates are used up.
func (c *Calendar) span(before int) ([]moment, bool) {
	month := c.month + before/spansOfMonth
	if month > lastMonth {
		return nil, false
	}
	first := time.Date(2000, time.Month(month), 1+before%spansOfMonth*spanDays, 0, 0, 0, 0, time.UTC)
	var moments []moment
	for day := range spanDays {
		for slot := dems.Morning; slot <= dems.Evening; slot++ {
			moments = append(moments, moment{dateOf(first.AddDate(0, 0, day)), slot})
		}
	}
	return moments, true
}
