package rest

import (
	"context"
	"encoding/json/v2"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/doorlist"
	"dems/frontend/rest/internal/pages"
)

const doorListPath = "/v1/events/{eventType}/{eventID}/door-list"

const (
	// doorListPause is the minimum time between two reads of one event's list. Every read makes each node visit all of
	// the event's tickets, so this keeps the load independent of the number of doors.
	doorListPause = 500 * time.Millisecond
	// maxKeptDoorTickets limits the memory for the lists of all events to about 60 MB. Each event counts as
	// ticketsPerKeptEvent more than it has, so that empty lists are limited too.
	maxKeptDoorTickets  = 250_000
	ticketsPerKeptEvent = 50
	// doorListInUse is for how long after a request a list is kept even beyond that limit. Forgetting it would cost more
	// than it saves, because each of its doors would then download the complete list again and again.
	doorListInUse = 30 * time.Second
)

// doorLists serves the lists with which doors admit guests while they are offline.
type doorLists struct {
	cluster   doorListSource
	catalogue *knownCatalogue
	now       func() time.Time

	mu     sync.Mutex
	events map[dems.EventKey]*keptDoorList
}

// doorListSource is a cluster that lists an event's tickets; see frontend.Core.DoorList.
type doorListSource interface {
	DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, frontend.Reply, error)
}

// keptDoorList is what the front end keeps of one event, in order to make updates.
type keptDoorList struct {
	reads *sharedRead[*doorListRead]
	list  *doorlist.List // only the read that is in progress uses it

	// doorLists.mu guards these fields.
	tickets     int
	lastRequest time.Time
}

// doorListRead is the result of one read, which several requests share.
type doorListRead struct {
	code  dems.Code // the remaining fields are set only if it is OK
	reply frontend.Reply
	time  time.Time
	list  *doorlist.List
	// complete returns the complete list as JSON. It is encoded at most once, and only if a door needs it.
	complete func() (*pages.Page, error)
}

func newDoorLists(source doorListSource, catalogue *knownCatalogue, now func() time.Time) *doorLists {
	return &doorLists{cluster: source, catalogue: catalogue, now: now, events: map[dems.EventKey]*keptDoorList{}}
}

func (d *doorLists) routes() []route {
	return []route{{
		method: http.MethodGet, path: doorListPath, may: managers | doors,
		parameters: []string{"since"}, limits: limits{admission.DoorLists}, serve: d.serve,
	}}
}

// serve responds with an event's door list, or with an update to it. Either one shows every change that was acknowledged
// before the request, so a door knows that it includes the door's own confirmed scans.
func (d *doorLists) serve(ctx context.Context, x *exchange) error {
	event, err := d.permittedEvent(ctx, x)
	if err != nil {
		return err
	}
	var since uint64
	if x.query.Has("since") {
		if since, err = strconv.ParseUint(x.query.Get("since"), 10, 64); err != nil {
			return api.Malformed("since must be the version of an earlier door list, such as 1234.")
		}
	}

	read, err := d.keep(event).reads.fresh(ctx)
	if err != nil {
		return err
	}
	if read.code != dems.OK {
		return &dems.Error{Code: read.code}
	}

	list, isUpdate := read.list.Since(since)
	if !isUpdate {
		list = read.list.Complete()
	}
	if len(list.Tickets) > dems.MaxPage { // encoding it is long work, and the response occupies memory until it is read
		if err := x.pass.Enter(ctx, admission.Large); err != nil {
			return err
		}
	}

	var page *pages.Page
	if isUpdate {
		page, err = read.pageOf(list)
	} else {
		page, err = read.complete()
	}
	if err != nil {
		return err
	}
	x.describe(&read.reply)
	x.showShared(page.Body)
	x.compress(page) // a list contains no ticket codes, so its compressed length reveals none
	return nil
}

// permittedEvent returns the event in the request's path, or an error unless the caller may check guests in there.
func (d *doorLists) permittedEvent(ctx context.Context, x *exchange) (dems.EventKey, error) {
	if err := x.requireUser(); err != nil {
		return dems.EventKey{}, err
	}

	known, err := d.catalogue.get(ctx)
	if err != nil {
		return dems.EventKey{}, err
	}
	request := dems.Request{Op: dems.GetEvent.String(), By: x.by, EventType: x.variables["eventType"], EventID: x.variables["eventID"]}
	command, err := api.Parse(ctx, &known, d.catalogue, &request)
	if err != nil {
		return dems.EventKey{}, err
	}

	command.Op = dems.CheckIn
	if code := command.Permit(); code != dems.OK {
		return dems.EventKey{}, dems.Errorf(code, "Only door staff and managers in the event's city can read its door list.")
	}
	return command.Event, nil
}

// keep returns what the front end keeps of event, and creates it if necessary.
func (d *doorLists) keep(event dems.EventKey) *keptDoorList {
	d.mu.Lock()
	defer d.mu.Unlock()

	kept := d.events[event]
	if kept == nil {
		kept = new(keptDoorList)
		kept.reads = newSharedRead(func(ctx context.Context) (*doorListRead, error) { return d.read(ctx, event, kept) })
		kept.reads.pause = doorListPause
		d.events[event] = kept
	}
	kept.lastRequest = time.Now()
	return kept
}

// read fetches the list of event from the nodes, and compares it with the one in kept.
func (d *doorLists) read(ctx context.Context, event dems.EventKey, kept *keptDoorList) (*doorListRead, error) {
	defer d.account(kept)

	fetched, reply, err := d.cluster.DoorList(ctx, event)
	if err != nil {
		return nil, err
	}
	if fetched.Code != dems.OK {
		kept.list = nil
		return &doorListRead{code: fetched.Code}, nil
	}

	kept.list = kept.list.Next(fetched.Version, fetched.Tickets)
	read := &doorListRead{reply: reply, time: d.now().UTC().Truncate(time.Millisecond), list: kept.list}
	read.complete = sync.OnceValues(func() (*pages.Page, error) { return read.pageOf(read.list.Complete()) })
	return read, nil
}

// account records the size of kept. While all lists together are too large, it forgets those that aren't in use, beginning
// with the one that was requested least recently.
func (d *doorLists) account(kept *keptDoorList) {
	d.mu.Lock()
	defer d.mu.Unlock()

	kept.tickets = 0
	if kept.list != nil {
		kept.tickets = kept.list.Len()
	}

	excess := -maxKeptDoorTickets
	for _, other := range d.events {
		excess += other.tickets + ticketsPerKeptEvent
	}
	if excess <= 0 {
		return
	}

	byRequest := func(a, b dems.EventKey) int { return d.events[a].lastRequest.Compare(d.events[b].lastRequest) }
	for _, event := range slices.SortedFunc(maps.Keys(d.events), byRequest) {
		other := d.events[event]
		isInUse := other.tickets > 0 && time.Since(other.lastRequest) < doorListInUse
		if excess > 0 && !isInUse {
			excess -= other.tickets + ticketsPerKeptEvent
			delete(d.events, event)
		}
	}
}

// pageOf returns list as JSON, with the time of the read.
func (r *doorListRead) pageOf(list dems.DoorList) (*pages.Page, error) {
	list.Time = r.time
	body, err := json.Marshal(&list)
	return &pages.Page{Body: body}, err
}
