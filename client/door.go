package client

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"dems"
)

// DoorListView is the result of DoorList.
type DoorListView struct {
	Reply
	dems.DoorList
}

// DoorList returns the list with which a door scanner can admit guests to event while it is offline. Pass 0 as since to
// get the complete list. Afterwards, pass the Version of your list, and apply the result with dems.DoorList.Apply. It
// requires the setting OfflineDoors, and a door or manager in the event's city.
func (c *Client) DoorList(ctx context.Context, event dems.EventKey, since uint64) (*DoorListView, error) {
	path, err := pathOfEvent(event)
	if err != nil {
		return nil, err
	}

	path += "/door-list?since=" + strconv.FormatUint(since, 10)
	r := &request{method: http.MethodGet, path: path, user: c.user, long: true, compressed: true}
	return fetch[DoorListView](ctx, c, r)
}

// CheckInAt is like CheckIn, for a guest who was admitted at scannedAt while the scanner was offline. To send a
// check-out or an undo late, call Do with the ticket's CheckedIn as dems.Command.ScannedAt. From feature level 11, also
// set dems.Command.PassedAt for a check-out.
func (c *Client) CheckInAt(ctx context.Context, event dems.EventKey, code string, scannedAt time.Time) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckIn, Event: event, Code: dems.ScannedCode(code), ScannedAt: scannedAt})
}
