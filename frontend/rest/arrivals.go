package rest

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/handshakes"
	"dems/internal/network/connlimit"
)

const (
	// slowWarningPeriod is the minimum time between warnings about stalled handshakes. It is long because on the
	// internet, there are always clients that connect and send nothing.
	slowWarningPeriod = 24 * time.Hour
)

// arrivals links the admission of new connections (packages connlimit and handshakes) to the metrics and the log.
type arrivals struct {
	// These count the connections that wait to start their TLS handshake, from staff addresses and from all others.
	staffWaiting, waiting *atomic.Int64

	capacity *capacity
	noRoomAt atomic.Pointer[time.Time] // when a handshake was last rejected for lack of memory, or nil
	limiters sync.Map                  // the *connlimit.Limiter of each *http.Server
	// These each count a connection that was closed: because of a connection limit, because it waited too long to start
	// its handshake, or because the client stalled during the handshake.
	beyondLimit, noTurn, tooSlow func()
}

// newArrivals registers the metrics.
func newArrivals(config Config, room *capacity) *arrivals {
	staffWaiting, waiting := new(atomic.Int64), new(atomic.Int64)
	with := promauto.With(config.Registry)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_handshakes_waiting", Help: "Number of new connections that are waiting for their TLS handshake.",
	}, func() float64 { return float64(staffWaiting.Load() + waiting.Load()) })
	turnedAway := with.NewCounterVec(prometheus.CounterOpts{
		Name: "dems_frontend_connections_turned_away_total",
		Help: "Number of new connections that the front end rejected, by reason.",
	}, []string{"reason"})

	warnings := &connlimit.Warnings{Logger: config.Logger}
	logged := func(reason string, period time.Duration, message string) func() {
		count := turnedAway.WithLabelValues(reason)
		return func() {
			count.Inc()
			warnings.Log(period, message)
		}
	}
	return &arrivals{
		staffWaiting: staffWaiting, waiting: waiting, capacity: room,
		beyondLimit: turnedAway.WithLabelValues("limit").Inc, // connlimit logs these itself
		noTurn:      logged("no_turn", time.Minute, "new connections wait too long for their TLS handshake, and are closed"),
		tooSlow:     logged("too_slow", slowWarningPeriod, "connections that stall in their TLS handshake are closed"),
	}
}

func (a *arrivals) isCrowded(hasStaffAddress bool) bool {
	if hasStaffAddress {
		return a.staffWaiting.Load() > 0
	}
	return a.waiting.Load() > 0
}

func (a *arrivals) noteNoRoom() {
	a.beyondLimit()
	a.noRoomAt.Store(new(time.Now()))
}

// isThrashing reports whether visitors who don't fit into the memory reconnect faster than their handshakes are computed.
func (a *arrivals) isThrashing() bool {
	if at := a.noRoomAt.Load(); at != nil && time.Since(*at) < fullTime {
		return true
	}
	return a.staffWaiting.Load()+a.waiting.Load() > 0 && a.capacity.isFull()
}

// staffKey is the key of a function in each connection's context, which marks the connection as one of staff.
type staffKey struct{}

// limit makes server keep its connections within limits and within the capacity.
func (a *arrivals) limit(server *http.Server, limits connlimit.Limits, logger *slog.Logger) {
	limiter := connlimit.New(limits, logger, connlimit.Hooks{
		IsCrowded: a.isCrowded, TurnedAway: a.beyondLimit,
		Capacity: a.capacity.visitors, OverCapacity: a.capacity.noteExceeded, AllBusy: a.capacity.noteAllBusy,
	})
	a.limiters.Store(server, limiter)
	server.ConnState = limiter.Note
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, staffKey{}, func() { limiter.NoteStaff(conn) })
	}
}

// noteStaff protects the connection of request from a crowd, if its server comes from NewServer.
func noteStaff(request *http.Request) {
	if note, ok := request.Context().Value(staffKey{}).(func()); ok {
		note()
	}
}

func (a *arrivals) hasStaffAddress(server *http.Server, conn net.Conn) bool {
	limiter, ok := a.limiters.Load(server)
	return ok && limiter.(*connlimit.Limiter).HasStaffAddress(conn)
}

// ListenTLS returns a TLS listener to pass to server.Serve. server must come from calling NewServer with h. Unlike
// server.ServeTLS, the listener computes only a few handshakes at a time. The other connections queue, and their time
// in the queue doesn't count towards the timeouts for slow clients.
func (h *Handler) ListenTLS(server *http.Server, inner net.Listener, config *tls.Config) net.Listener {
	config = config.Clone()
	if config.NextProtos == nil {
		config.NextProtos = []string{"h2", "http/1.1"}
	}
	// By default, crypto/tls starts a connection with small records, so that a client can process the first bytes
	// sooner. That would cost a system call for every few kilobytes of the console's scripts, which a browser can't run
	// until it has received them completely.
	config.DynamicRecordSizingDisabled = true

	row, a := admission.Limits[admission.Handshakes], h.arrivals
	listener, err := handshakes.Listen(inner, handshakes.Config{
		TLS: config, Turns: row.All, Patience: row.Patience, Waiting: a.waiting, IsBacklogged: h.gate.IsBacklogged,
		Timeout: headerTimeout, Note: server.ConnState, NoTurn: a.noTurn, TooSlow: a.tooSlow, Logger: h.config.Logger,
		IsFull: a.capacity.isFull, NoRoom: a.noteNoRoom,
		UrgentWaiting: a.staffWaiting, IsUrgent: func(conn net.Conn) bool { return a.hasStaffAddress(server, conn) },
	})
	if err != nil {
		h.config.Logger.Error("TLS handshakes cannot be queued, so a burst of connections delays all clients", "error", err)
		return tls.NewListener(inner, config)
	}
	return listener
}
