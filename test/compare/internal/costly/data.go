package costly

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dems/test/compare/internal/caller"
)

// The data that makes requests costly.
const (
	// events are talks, spread over days.
	events, days = 100_000, 1000
	// guests have an order each for the gala.
	guests = 100_000
	// The fan has all seats of the first talks.
	fanEvents, talkSeats = 500, 100

	// linesAtOnce is how many lines a batch has. Their answers fit into what a front end holds back.
	linesAtOnce = 10_000
)

const (
	manager     = "TORM:costly"
	shop        = "TORS:costly"
	fan         = "TORC:fan"
	galaPath    = "/v1/events/conference/TOR:gala"
	stadium     = "TOR:stadium" // a plan, and its event
	stadiumPath = "/v1/events/conference/" + stadium
)

// day returns the date of a day of the programme, which begins next year.
func day(n int) string {
	return time.Date(time.Now().Year()+1, time.January, 1+n%days, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}

func talk(n int) string { return fmt.Sprintf(`"eventType":"seminar","eventID":"TOR:talk-%d"`, n) }

func conference(name string) string { return `"eventType":"conference","eventID":"TOR:` + name + `"` }

// Fill stores the data in an empty cluster.
func (t *Target) Fill(ctx context.Context) error {
	conn := caller.NewConn(ctx, t.URL)
	defer conn.Close()

	// The guests of the gala would move to the encore if it were removed. The others order seats of the sale.
	halls := []string{"gala", "encore", "sale"}
	for _, part := range []struct {
		user  string
		lines int
		line  func(n int) string
	}{
		{manager, len(halls), func(n int) string {
			return fmt.Sprintf(`{"op":"addEvent",%s,"date":%q,"title":"Gala","capacity":1000000}`, conference(halls[n]), day(n))
		}},
		{manager, events, func(n int) string {
			return fmt.Sprintf(`{"op":"addEvent",%s,"date":%q,"title":"An evening with speaker number %d",`+
				`"venue":"Lecture hall %d","capacity":%d,"seatsPerCustomer":%[5]d}`, talk(n), day(n), n, n%50, talkSeats)
		}},
		{shop, guests, func(n int) string {
			return fmt.Sprintf(`{"op":"putOrder","customerID":"TORC:guest-%d","orderID":"a","items":[{%s}]}`, n, conference("gala"))
		}},
		{fan, fanEvents, func(n int) string {
			return fmt.Sprintf(`{"op":"bookEvent","customerID":%q,%s,"seats":%d}`, fan, talk(n), talkSeats)
		}},
	} {
		token := t.Signer.Token(part.user)
		for first := 0; first < part.lines; first += linesAtOnce {
			count := min(linesAtOnce, part.lines-first)
			if err := store(conn, caller.Batch(token, lines(first, count, part.line)), count); err != nil {
				return fmt.Errorf("fill the cluster: %w", err)
			}
		}
	}
	return addStadium(conn, t.Signer.Token(manager))
}

// addStadium adds the largest plan and an event in it, unless the version has no plans.
func addStadium(conn *caller.Conn, token string) error {
	if status, err := conn.Skim(largestPlan(token, 0)); err != nil || status == http.StatusNotFound {
		return err
	}
	event := fmt.Sprintf(`{"date":%q,"plan":%q}`, day(0), stadium)
	return conn.Ask(caller.NewRequest(http.MethodPut, stadiumPath, token, event), nil)
}

// lines returns so many lines, numbered from first.
func lines(first, count int, line func(n int) string) string {
	var text strings.Builder
	for n := range count {
		text.WriteString(line(first+n) + "\n")
	}
	return text.String()
}

// store sends a batch, of which each line must create something.
func store(conn *caller.Conn, batch caller.Request, count int) error {
	_, body, err := conn.Do(batch)
	if err != nil {
		return err
	}

	for line := range bytes.Lines(body) {
		var answer struct{ Status int }
		if json.Unmarshal(line, &answer) != nil || answer.Status != http.StatusCreated {
			return fmt.Errorf("a line was answered with %s", line)
		}
		count--
	}
	if count != 0 {
		return fmt.Errorf("%d lines have no answer", count)
	}
	return nil
}
