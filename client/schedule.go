package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"dems"
)

// SchedulePage is the result of BrowseSchedule. It contains everything that a customer has booked, held or is waiting
// for at the events on the page.
type SchedulePage struct {
	Reply
	Customer dems.UserID        `json:"customerID"`
	Bookings []dems.BookingBody `json:"bookings"`
	Holds    []dems.HoldBody    `json:"holds"`
	Waits    []dems.WaitBody    `json:"waits"`
	Next     string             `json:"next,omitzero"` // the after value for the next page; "" on the last page
}

// BrowseSchedule is like GetBookingSchedule, but returns a page of at most limit events. For the first page, pass "" as
// after, and for later pages, pass the previous page's Next. A limit of 0 selects the default page size.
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
