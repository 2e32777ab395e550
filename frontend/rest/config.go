package rest

import (
	"cmp"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems/access"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/internal/language"
	"dems/internal/mail"
	"dems/internal/network/connlimit"
)

const (
	// maxHeaderBytes limits the size of the request line and headers. net/http allows 4096 bytes more.
	maxHeaderBytes = 16 << 10
	// headerTimeout is how long the request line and headers may take to arrive.
	headerTimeout = 5 * time.Second
	// readTimeout is how long a whole request may take to arrive. It disconnects a client that sends its body a byte at
	// a time.
	readTimeout = 10 * time.Second
	// refusedTimeout is how long the server waits for the rest of the body after it has rejected a request without
	// reading the body.
	refusedTimeout = 100 * time.Millisecond
	// writeTimeout is how long a client may take to read its response. It is enough to download the longest list over a
	// slow connection.
	writeTimeout = 20 * time.Second
	// idleTimeout is how long a connection is kept open without a request.
	idleTimeout = 2 * time.Minute
	// maxStreamsOfConnection is how many concurrent requests an HTTP/2 connection carries. Clients need another
	// connection for more. The connection limits therefore also bound the number of requests that are still arriving,
	// which the load limits don't count yet.
	maxStreamsOfConnection = 32
	// streamWindowBytes is the HTTP/2 flow-control window for one request. It holds 10,000 bookings with the longest
	// idempotency keys. net/http queues a stream's window updates behind its response, so a client that sends a whole
	// batch before it reads the response can send no more than this.
	streamWindowBytes = 3 << 20
	// noHeaderTable is a size for HTTP/2's table of response headers into which none fits; 0 would select the default.
	// Each connection's table would fill up with dates and request IDs, which never repeat.
	noHeaderTable = 1
	// retryAfterSeconds is the value of Retry-After. It is roughly the duration of a leader election, after which a
	// retry is likely to succeed.
	retryAfterSeconds = "1"
)

// connectionWindowBytes is the HTTP/2 flow-control window for a whole connection. It has room for all the batch streams
// that one user may open, plus one more request, so stalled batches don't block the user's other requests.
var connectionWindowBytes = (admission.Limits[admission.Streams].One + 1) * streamWindowBytes

// Config configures the REST layer. A field that is zero has its default.
type Config struct {
	// Logger receives panics and internal errors at level Error, and a line for each request at level Debug. Default:
	// nothing is logged.
	Logger *slog.Logger
	// AccessLog logs the line for each request at level Info, even if Logger's level is higher. Default false.
	AccessLog bool
	// Registry receives the metrics of the REST layer, and /metrics serves its contents. Each handler needs its own
	// registry, because registering the same metrics twice panics. Default: a new registry.
	Registry *prometheus.Registry
	// Deadline is how long a request may take once its body has been read. Default 10 s. If it is too short, a write
	// that has to wait for an election fails with indeterminate although it was applied.
	Deadline time.Duration
	// SharedAddress indicates that the front end is behind a proxy on a private network, so that every private address
	// counts as one of TrustedProxies. Default false.
	SharedAddress bool
	// TrustedProxies has the networks of reverse proxies. Only they and loopback addresses are believed about the client
	// in X-Forwarded-For, and may have more than 1,024 connections each. Default: none.
	TrustedProxies []netip.Prefix
	// ProxyHops is the position of the client's address in X-Forwarded-For, counted from the end. The default is 1.
	ProxyHops int
	// PublicEvents lets anybody browse events and types without a token, with a rate limit for each client address.
	// Default false.
	PublicEvents bool
	// SiteName is the name of the venue, which the console shows instead of the product's name. Default: none.
	SiteName string
	// HowToBuy tells visitors how to get tickets for paid events: a text, a web address, or both. Default: none.
	HowToBuy string
	// Languages has the codes of the languages in which guests are served, such as fr and en. The first is for guests who
	// ask for none of them. Default: English alone.
	Languages []string
	// EnableFaults enables /v1/faults, for drills. Operators can then inject faults into nodes that were also started
	// with faults enabled. Default false.
	EnableFaults bool
	// Verify returns the identity in token, or a *dems.Error with a detail for the client. token is "" if the request
	// has none. Default: authentication is off. The header Dems-User is then trusted, and every caller can also act as
	// an operator.
	Verify func(token string) (access.Identity, error)
	// VerifyUnattended replaces Verify for requests with the header Dems-Unattended. A long-running program sends that
	// header to ask that operators be warned before its token expires. Default: Verify.
	VerifyUnattended func(token string) (access.Identity, error)
	// SignIns returns the identity providers at which the console signs people in. Default: none.
	SignIns func() []access.SignIn
	// Guests lets guests sign in by email. It is for demsd, whose Verify also checks their tokens. Default: they can't.
	Guests guestService
	// NoPaidHolds keeps guests who have signed in by email from holding seats of paid events, and from joining their
	// waiting lists. demsd sets it together with Guests, unless the operator allows such holds.
	NoPaidHolds bool
	// Origins lists the origins, besides the front end's own, whose web pages may use the API. An example is
	// https://desk.example.org. Default: none.
	Origins []string
	// Mailer delivers the email to guests, while Handler.Watch runs. Only demsd sets it. Default: this front end sends none.
	Mailer *mail.Mailer
	// FrontEndID is shown as the sender of that email. It is required with Mailer.
	FrontEndID string
	// Memory returns how many bytes the process may use, which decides how many visitors stay connected. It is called
	// for every new connection, so it must be fast. Default: memory is not a limit.
	Memory func() int64
	// Now is the clock that stamps commands and measures requests. Default time.Now.
	Now func() time.Time
}

// Validate returns an error if an origin is malformed, or a language is unknown.
func (c Config) Validate() error {
	if _, err := newOrigins(c.Origins); err != nil {
		return err
	}
	_, err := language.Parse(c.Languages)
	return err
}

func (c Config) limitsAccounts() bool { return c.Guests != nil && c.Guests.LimitsAccounts() }

// isProxy reports whether peer, the other end of a connection, is trusted as a proxy. It is the zero Addr for a Unix socket.
func (c *Config) isProxy(peer netip.Addr) bool {
	peer = peer.WithZone("") // no prefix contains an address with a zone
	isNamed := slices.ContainsFunc(c.TrustedProxies, func(network netip.Prefix) bool { return network.Contains(peer) })
	isNearby := peer.IsPrivate() || !peer.IsValid()
	return isNamed || peer.IsLoopback() || c.SharedAddress && isNearby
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
	if c.Memory == nil {
		c.Memory = func() int64 { return math.MaxInt64 }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.SiteName, c.HowToBuy = strings.ToValidUTF8(c.SiteName, "\ufffd"), strings.ToValidUTF8(c.HowToBuy, "\ufffd") // JSON needs UTF-8
	c.Deadline = cmp.Or(c.Deadline, 10*time.Second)
	return c
}

// NewServer returns an HTTP server with a timeout for every stage at which a client can stall. It speaks HTTP/1.1 and
// HTTP/2, with or without TLS, and limits its connections so that the process keeps some file descriptors free.
//
// Some requests never reach handler, such as those with a malformed request line, oversized headers or an unknown
// Expect. net/http rejects them in plain text.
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

	// HTTP/2 is enabled even without TLS, because nginx can forward a batch stream in both directions at the same time
	// only over HTTP/2.
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams:          maxStreamsOfConnection,
		MaxEncoderHeaderTableSize:     noHeaderTable,
		MaxReadFrameSize:              api.PieceBytes,
		MaxReceiveBufferPerStream:     streamWindowBytes,
		MaxReceiveBufferPerConnection: connectionWindowBytes,
		WriteByteTimeout:              batch.IdleTimeout,
	}

	if h, ok := handler.(*Handler); ok {
		server.RegisterOnShutdown(h.stop)
		h.arrivals.limit(server, limits, config.Logger)
	}
	return server
}
