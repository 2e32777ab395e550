package rest

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/frontend/rest/internal/places"
	"dems/internal/wait"
)

const (
	// reservedPlaces are for those who run the cluster. While no majority answers, users' requests
	// wait and take all others.
	reservedPlaces = 64
	// maxReads is how many of the places users' reads may have. The others are for writes, so that no crowd of
	// readers keeps anybody from booking or scanning.
	maxReads = places.MaxInProgress / 2
	// readPatience is how long a further read waits for its turn.
	readPatience = 2 * time.Second
	// bulkSeats is the size from which an order costs the nodes as much as ten usual ones.
	bulkSeats = 50
	// refusalPause is how long a refusal takes, so that clients that ask again at once cost little.
	refusalPause = 250 * time.Millisecond
	// documentCost is what sending the OpenAPI document counts. If it were timed, all that a caller's connections
	// send together would count once.
	documentCost = 2 * time.Millisecond
	// maxLarge is how many answers may be under way that can be large: lists, logs and incidents. A
	// list of 320,000 events takes 10 MB until it is read.
	maxLarge = 16
	// maxSnapshots is how many backups may be under way. Each makes a node keep an old state in
	// memory.
	maxSnapshots = 2
)

// admission bounds the requests in progress.
type admission struct {
	arrivals  atomic.Uint64 // of all requests so far
	places    *places.Places
	large     *places.Slots // for answers that can be large
	snapshots *places.Slots // for backups
	pacer     *places.Pacer // of long work, while the log grows
	bulk      *places.Pacer // of full batch streams and large orders, while other writes come
	writes    writeWatch
	reads     chan struct{} // holds one for each read of maxReads
}

// newAdmission returns the admission to a cluster. logIndex returns about how far its log has come.
func newAdmission(logIndex func() uint64) *admission {
	a := &admission{
		places: places.New(), large: places.NewSlots(maxLarge), snapshots: places.NewSlots(maxSnapshots),
		pacer: places.NewPacer((&logWatch{logIndex: logIndex}).isBusy), reads: make(chan struct{}, maxReads),
	}
	a.bulk = places.NewPacer(a.writes.isBusy)
	return a
}

// admit gives a request its place and, if its answer can be large, a slot. Routes for monitoring
// need neither.
func (a *admission) admit(ctx context.Context, x *exchange) error {
	if !strings.HasPrefix(x.route.path, "/v1/") {
		return nil
	}
	a.arrivals.Add(1)
	tenant := a.enter(ctx, x)
	if tenant == nil {
		wait.For(ctx, refusalPause)
		return &dems.Error{Code: dems.RateLimited}
	}

	among := a.large
	if x.route.stream {
		among = a.snapshots
	}
	x.slot, x.work = among.For(tenant), a.pacer.For(x.tenantName())
	x.takeSlot = func() error {
		err := x.slot.Take(ctx)
		if err != nil && !x.route.onlyReads() {
			return ctx.Err() // it is done already
		}
		return err
	}
	if err := x.slot.Serve(ctx); err != nil {
		return err
	}

	switch {
	case !x.route.large:
		return nil
	case x.route.op != 0: // the nodes say whether it is long
		return x.takeSlot()
	}
	return x.beginLongWork(ctx)
}

// enter takes a place for a request. It returns nil if there is none.
func (a *admission) enter(ctx context.Context, x *exchange) *places.Tenant {
	if x.route.may&people == 0 || readers.has(x.who.Role) {
		return x.takePlace(a.places, 0)
	}

	if x.route.onlyReads() {
		if x.isAmongReads = a.awaitRead(ctx); !x.isAmongReads {
			return nil
		}
	}
	tenant := x.takePlace(a.places, reservedPlaces)
	if tenant == nil {
		a.release(x)
	}
	return tenant
}

// awaitRead counts a read among maxReads, and reports whether its turn has come in time.
func (a *admission) awaitRead(ctx context.Context) bool {
	select {
	case a.reads <- struct{}{}: // the usual case needs no timer
		return true
	default:
	}

	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	select {
	case a.reads <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// beginLongWork waits until a request may do work that takes long: it needs a slot, and its caller must have rested.
func (x *exchange) beginLongWork(ctx context.Context) error {
	x.slot.StandAside()
	return x.slot.BeginLong(ctx, &x.work)
}

// bulkOf returns the work of a write. It is bulk if the write takes many seats. Any other write is one that bulk gives
// way to.
func (a *admission) bulkOf(x *exchange, command *dems.Command) places.Work {
	seats := command.Seats
	for _, item := range command.OrderItems() {
		seats += item.Seats
	}

	if seats >= bulkSeats {
		return a.bulk.For(x.tenantName())
	}
	a.writes.note()
	return places.Work{}
}

// serveOpenAPI serves the document. It needs no place, but sending it costs as much as a dozen polls. The wait for that
// has a bound of its own, so the deadline does not apply.
func (h *Handler) serveOpenAPI(_ context.Context, x *exchange) error {
	network, _ := h.public.networkOf(x.request)
	if err := h.admission.pacer.Pay(x.request.Context(), network.String()+" documents", documentCost); err != nil {
		return err
	}

	x.showShared(openAPIDocument)
	x.header.Set("Content-Length", strconv.Itoa(len(openAPIDocument)))
	return x.send()
}

// release gives back the slot and the place of a request, if it has them.
func (a *admission) release(x *exchange) {
	x.work.End()
	if x.isAmongReads {
		x.isAmongReads = false
		<-a.reads
	}
	if x.slot != nil {
		x.slot.Leave()
		a.places.Leave(x.slot.Tenant())
	}
}

// takePlace takes a place for a request, but leaves so many free. It returns nil if there is none.
func (x *exchange) takePlace(among *places.Places, free int) *places.Tenant {
	if user, valid := dems.ParseUserID(x.by); valid && user.IsShop() {
		return among.TakeForMany(x.tenantName(), free)
	}
	return among.Take(x.tenantName(), free)
}

// tenantName returns the name under which a request takes a place: that of the caller or, if it is
// unknown, the address.
func (x *exchange) tenantName() string {
	if x.by != "" {
		return x.by
	}
	if x.stranger.IsValid() {
		return x.stranger.String()
	}
	host, _, _ := net.SplitHostPort(x.request.RemoteAddr)
	return host
}
