package drill

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
)

// fakeFeed is a front end that gives a follower one change, and then nothing until it leaves.
type fakeFeed struct {
	changes []dems.Change
	export  []dems.ExportLine // at the end; the first export is empty
	end     dems.Position
	exports int
	follows int
}

func (f *fakeFeed) Changes(ctx context.Context, query client.ChangesQuery) iter.Seq2[dems.Change, error] {
	return func(yield func(dems.Change, error) bool) {
		for _, change := range f.changes {
			if change.ID.Compare(*query.After) <= 0 {
				continue
			}
			if !yield(change, nil) {
				return
			}
			if query.Follow {
				f.follows++
				break
			}
		}

		if query.Follow {
			<-ctx.Done()
			yield(dems.Change{}, ctx.Err())
		}
	}
}

func (f *fakeFeed) Export(_ context.Context, each func(dems.ExportLine) error) (*client.Exported, error) {
	f.exports++
	if f.exports == 1 {
		return &client.Exported{}, nil
	}

	for _, line := range f.export {
		if err := each(line); err != nil {
			return nil, err
		}
	}
	return &client.Exported{Position: f.end}, nil
}

// soldOut returns a feed in which one seat is held and another booked, and what clients saw of that.
func soldOut() (*fakeFeed, []history.Operation) {
	city := dems.DefaultCities()[0].City
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: city, Slot: dems.Morning}}
	first := dems.UserID{City: city, Role: dems.Customer, Number: 1}
	second := dems.UserID{City: city, Role: dems.Customer, Number: 2}
	expires := time.Now().Add(time.Second)

	f := &fakeFeed{
		changes: []dems.Change{
			{Command: dems.Command{Op: dems.AddEvent, Key: "a", Capacity: 2}, Outcome: dems.Created, Revision: 1},
			{Command: dems.Command{Op: dems.HoldSeat, Key: "b", Customer: first}, Outcome: dems.Held, Expires: expires},
			{Command: dems.Command{Op: dems.BookEvent, Key: "c", Customer: second}, Outcome: dems.Booked},
		},
		export: []dems.ExportLine{
			{Kind: dems.ExportEvent, Event: dems.EventView{Key: event, Capacity: 2, Booked: 1, Held: 1, Revision: 1}},
			{Kind: dems.ExportBooking, Event: dems.EventView{Key: event}, Customer: second},
			{Kind: dems.ExportHold, Event: dems.EventView{Key: event}, Customer: first, Expires: expires},
		},
		end: dems.Position{Index: 9},
	}

	var operations []history.Operation
	for i := range f.changes {
		c := &f.changes[i]
		c.ID.Index, c.Event = uint64(i+1), event
		result := dems.Result{Outcome: c.Outcome, Sequence: c.ID.Index, Holds: []dems.Hold{{Expires: c.Expires}}}
		answered := history.Operation{Command: c.Command, Outcome: history.Answered, Result: result}
		operations = append(operations, answered)
	}
	return f, operations
}

func TestConsumer(t *testing.T) {
	const missed, rules, differs = "changes missed or repeated", "changes against the rules", "consumer differs"
	for name, test := range map[string]struct {
		alter  func(*fakeFeed, []history.Operation)
		broken []string
	}{
		"right": {func(*fakeFeed, []history.Operation) {}, nil},
		"a gap": {func(f *fakeFeed, _ []history.Operation) { f.changes = f.changes[:2] }, []string{missed, differs}},
		"a repeat": {func(f *fakeFeed, _ []history.Operation) {
			f.changes = append(f.changes, f.changes[2])
			f.changes[3].ID.Index++
		}, []string{missed}},
		"a refusal": {func(_ *fakeFeed, o []history.Operation) {
			o[2].Result.Code = dems.EventFull
		}, []string{missed}},
		"another answer": {func(_ *fakeFeed, o []history.Operation) { o[1].Result.Holds = nil }, []string{missed}},
		"oversold": {func(f *fakeFeed, _ []history.Operation) {
			f.changes[0].Capacity, f.export[0].Event.Capacity = 1, 1
		}, []string{rules}},
		"a hold stays": {func(*fakeFeed, []history.Operation) { time.Sleep(overdue) }, []string{rules}},
	} {
		synctest.Test(t, func(t *testing.T) {
			first, operations := soldOut()
			test.alter(first, operations)
			second := *first

			c, err := newConsumer(t.Context(), []feed{first, &second}, nil)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), consumerTurn*3/2)
			defer cancel()
			c.run(ctx)
			if err := c.compare(t.Context()); err != nil || first.follows != 1 || second.follows != 1 {
				t.Errorf("%s: %v, %d and %d changes followed", name, err, first.follows, second.follows)
			}

			for _, invariant := range c.findings(operations) {
				if (invariant.Broken > 0) != slices.Contains(test.broken, invariant.Name) {
					t.Errorf("%s: %+v", name, invariant)
				}
			}
		})
	}
}
