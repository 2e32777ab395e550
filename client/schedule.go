package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"dems"
)

// SchedulePage is the result of BrowseSchedule: all that a customer has of some events.
type SchedulePage struct {
	Reply
	Customer dems.UserID        `json:"customerID"`
	Bookings []dems.BookingBody `json:"bookings"`
	Holds    []dems.HoldBody    `json:"holds"`
	Waits    []dems.WaitBody    `json:"waits"`
	Next     string             `json:"next,omitzero"` // after for the next page; "" on the last page
}

// BrowseSchedule is GetBookingSchedule for at most limit events. The first page is that after "", and the next one
// that after Next. A limit of 0 is the default. Front ends before 0.4.0 refuse it as malformed_request.
func (c *Client) BrowseSchedule(
	ctx context.Context, customer dems.UserID, after string, limit int,
) (*SchedulePage, error) {
	command := dems.Command{Op: dems.GetBookingSchedule, Customer: customer}
	if code := dems.Cities(nil).CheckParameters(&command); code != dems.OK {
		return nil, explainRefusal(&command, code)
	}

	query := url.Values{"limit": {strconv.Itoa(cmp.Or(limit, dems.DefaultPage))}}
	if after != "" {
		query.Set("after", after)
	}

	r := &request{method: http.MethodGet, path: command.Target() + "?" + query.Encode(), user: c.user}
	asked := command.AppendMembers(nil, command.Op.LoggedParameters())
	return record[SchedulePage](ctx, c, r, command.Op.String(), NewKey(), asked)
}
