package lifecycle

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/node"
	"dems/test/internal/story"
)

// Reads must notice that an event is over even if no write has brought the new time into the log. An event that is over
// isn't listed as on sale, and can be archived.
func TestIdleClusterFollowsItsClocks(t *testing.T) {
	story.Run(t, idleClusterFollowsItsClocks)
}

func idleClusterFollowsItsClocks(t *testing.T) {
	var ahead atomic.Int64
	c := story.Start(t, 3, func(config *node.Config) {
		config.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	core := c.Core("fe1")

	tomorrow, _ := dems.ParseDate(time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly))
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: toronto, Slot: dems.Evening, Date: tomorrow}}
	manager := dems.UserID{City: toronto, Role: dems.Manager, Number: 1}
	c.Eventually("the event is added", func(ctx context.Context) error {
		_, err := core.Do(ctx, dems.Command{Op: dems.AddEvent, Time: time.Now(), By: manager, Event: event, Capacity: 1})
		return err
	})

	const listed, notListed = 1, 0 // the number of events on sale
	expect := func(onSale int, preview dems.Code) {
		t.Helper()
		c.Eventually(fmt.Sprint(onSale, " events are on sale"), func(ctx context.Context) error {
			page, err := core.Browse(ctx, dems.Browse{OnSale: true, Limit: 1})
			if err != nil {
				return err
			}
			read, err := core.Read(ctx, dems.Command{Op: dems.PreviewRemoval, By: manager, Event: event, Bookings: dems.Archive})
			if err == nil && (len(page.Result.Events) != onSale || read.Result.Code != preview) {
				return fmt.Errorf("%d are, and the preview is %s", len(page.Result.Events), read.Result.Code)
			}
			return err
		})
	}

	expect(listed, dems.NotOver)
	ahead.Store(int64(72 * time.Hour)) // tomorrow's event is then over in every time zone
	expect(notListed, dems.OK)
	ahead.Store(0)
	expect(listed, dems.NotOver)
}
