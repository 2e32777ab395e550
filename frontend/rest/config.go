package rest

import (
	"cmp"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems/access"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/internal/network/connlimit"
)

const (
	// api.MaxBodyBytes is the largest request body, in bytes. It has room for an event whose texts are
	// as long as allowed, with every character escaped.
	// maxHeaderBytes is the largest head of a request, in bytes; net/http allows 4096 more.
	maxHeaderBytes = 16 << 10
	// headerTimeout is how long the head of a request may take to arrive.
	headerTimeout = 5 * time.Second
	// readTimeout is how long a whole request may take to arrive. It ends a client that sends its
	// body a byte at a time.
	readTimeout = 10 * time.Second
	// refusedTimeout is how long the body of a request may take that was refused without it.
	refusedTimeout = 100 * time.Millisecond
	// writeTimeout is how long a client may take to read its response: the longest list passes over
	// a slow line.
	writeTimeout = 20 * time.Second
	// idleTimeout is how long a connection is kept open without a request.
	idleTimeout = 2 * time.Minute
	// maxStreamsOfConnection is how many requests an HTTP/2 connection carries at once. Clients open
	// another for more, so the limits on connections bound the requests that are still arriving.
	maxStreamsOfConnection = 32
	// streamWindowBytes is how much of a request HTTP/2 buffers: 10,000 bookings with the longest keys.
	// net/http queues a stream's window updates behind its response, so a client that does not read can
	// send no more than that.
	streamWindowBytes = 3 << 20
	// retryAfterSeconds is what Retry-After says: about one election, after which a second try is
	// worth its while.
	retryAfterSeconds = "1"
)

// connectionWindowBytes is how much HTTP/2 buffers for a connection. Other requests pass a user's stalled batches.
var connectionWindowBytes = (admission.Limits[admission.Streams].One + 1) * streamWindowBytes

// Config configures the REST layer. A field that is zero has its default.
type Config struct {
	// Logger gets panics and internal errors (Error) and a line for each request (Debug). Default:
	// nothing is logged.
	Logger *slog.Logger
	// AccessLog gives Logger the line for each request as Info, whatever its level. Default false.
	AccessLog bool
	// Registry gets the metrics of the REST layer and is what /metrics shows. One registry serves
	// one handler: a second would register the same metrics again, which panics. Default: a
	// registry of its own.
	Registry *prometheus.Registry
	// Deadline is how long a request may take once its body is read. Default 10 s. Too short, and a
	// request that has to wait for an election ends as indeterminate although it was applied.
	Deadline time.Duration
	// SharedAddress says that many clients come from one address, that of a proxy. Default: an
	// address other than loopback may have 1,024 connections.
	SharedAddress bool
	// PublicEvents lets anybody browse events and types without a token, at a bounded rate for each address.
	// With SharedAddress or from loopback, that is the last address in X-Forwarded-For. Default false.
	PublicEvents bool
	// SiteName is the name of the venue, which the console shows in place of its own. Default: none.
	SiteName string
	// HowToBuy tells guests how to get tickets of paid events: a text, an address, or both. Default: none.
	HowToBuy string
	// EnableFaults has /v1/faults served, for drills: operators can then make nodes misbehave that
	// were started for drills, too. Default false.
	EnableFaults bool
	// Verify returns who a token names, or a *dems.Error with a detail for the client; "" is no
	// token. Default: authentication is off. Then the header Dems-User is believed, and everybody
	// is also an operator.
	Verify func(token string) (access.Identity, error)
	// VerifyUnattended takes the place of Verify for requests with the header Dems-Unattended, by
	// which a program asks to have the expiry of its token announced. Default: Verify.
	VerifyUnattended func(token string) (access.Identity, error)
	// SignIns returns the identity providers at which the console signs people in. Default: none.
	SignIns func() []access.SignIn
	// Origins are the web pages that may use the front end besides its own, for example
	// https://desk.example.org. Default: none.
	Origins []string
	// Now is the clock that stamps commands and measures requests. Default time.Now.
	Now func() time.Time
}

// Validate returns an error if an origin is malformed.
func (c Config) Validate() error {
	_, err := newOrigins(c.Origins)
	return err
}

// withDefaults returns the configuration with every zero field set.
func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	if c.SignIns == nil {
		c.SignIns = func() []access.SignIn { return nil }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.SiteName, c.HowToBuy = strings.ToValidUTF8(c.SiteName, "\ufffd"), strings.ToValidUTF8(c.HowToBuy, "\ufffd") // for JSON
	c.Deadline = cmp.Or(c.Deadline, 10*time.Second)
	return c
}

// NewServer returns an HTTP server with a limit for everything that a client can draw out. Requests
// that never reach a handler (a broken request line, a head that is too large, an unknown Expect)
// are refused by net/http in plain text. It speaks HTTP/1.1 and HTTP/2, with TLS or without.
// Its connections leave some of the file descriptors of the process free.
func NewServer(handler http.Handler, config Config) *http.Server {
	config = config.withDefaults()
	limits := config.connectionLimits(connlimit.Descriptors())
	server := &http.Server{
		ConnState:                    connlimit.Enforce(limits, config.Logger),
		Handler:                      handler,
		ReadHeaderTimeout:            headerTimeout,
		ReadTimeout:                  readTimeout,
		WriteTimeout:                 readTimeout + config.Deadline + writeTimeout,
		IdleTimeout:                  idleTimeout,
		MaxHeaderBytes:               maxHeaderBytes,
		ErrorLog:                     connlimit.ErrorLog(config.Logger),
		DisableGeneralOptionsHandler: true,
	}

	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams:          maxStreamsOfConnection,
		MaxReadFrameSize:              api.PieceBytes,
		MaxReceiveBufferPerStream:     streamWindowBytes,
		MaxReceiveBufferPerConnection: connectionWindowBytes,
		WriteByteTimeout:              batch.IdleTimeout,
	}

	if h, ok := handler.(*Handler); ok {
		server.RegisterOnShutdown(h.stop)
		server.ConnState = connlimit.EnforceWith(limits, config.Logger, h.arrivals.hooks())
	}
	return server
}
