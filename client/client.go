package client

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"dems"
	"dems/internal/network/machines"
)

// Config is the configuration of a Client.
type Config struct {
	// Endpoints lists the URLs of front ends, such as http://127.0.0.1:8080, in the order in which to try them. At
	// least one is required. The client adds /v1 itself, so a URL has a path only if a reverse proxy serves DEMS under
	// one. If a host name has several IP addresses, the client switches to another one when a server is unresponsive or
	// not ready. It cannot do that if it uses a proxy or if RoundTripper is set.
	Endpoints []string
	// User is the user that the client acts as. It determines the user log's file name, and is sent in the Dems-User
	// header if authentication is off. It is required for operations such as BookEvent, unless Token is set and UserLog
	// is nil. It can be zero for all other requests.
	User dems.UserID
	// Token returns the bearer token for a user's operations. For all other requests, such as those for the cluster
	// status, incidents and backups, it is called with the zero user. It is called before every attempt. Leave it nil
	// if authentication is off.
	Token func(dems.UserID) (string, error)
	// Unattended tells front ends that this client runs without a person watching it. The cluster status then warns
	// before a manager's, auditor's or operator's token expires, as it does for a shop's token.
	Unattended bool
	// Timeout limits how long an operation can take, including all retries, unless its context is done first. The
	// default is 10 s. A leader election can take a few seconds, so a shorter timeout can cause operations to fail that
	// would otherwise have succeeded.
	Timeout time.Duration
	// FailFast makes an operation fail immediately if no front end accepts the connection. Otherwise, the client keeps
	// retrying until Timeout, so that it can wait out a restart of its only front end.
	FailFast bool
	// AttemptTimeout limits how long the client waits for one front end if there is another one to try. The default is
	// 3 s. If there is only one to try, it gets all the remaining time.
	AttemptTimeout time.Duration
	// MinBackoff is the initial pause after all front ends have been tried without success. The pause doubles each
	// time, up to 1 s, and is randomly shortened by up to half. The default is 50 ms.
	MinBackoff time.Duration
	// UserLog, if not nil, records the client's operations.
	UserLog *UserLog
	// Logger receives retries at level Info, and failures to write the user log at level Warn. By default, nothing is
	// logged.
	Logger *slog.Logger
	// RoundTripper replaces the HTTP transport. By default, the client uses its own transport, with no limit on
	// connections.
	RoundTripper http.RoundTripper
	// RootCAs contains the certificate authorities for verifying front ends' certificates. The default is the system's
	// pool. If you set RoundTripper, it is responsible for verification instead.
	RootCAs *x509.CertPool
}

// DefaultConfig returns the configuration for a front end on this machine.
func DefaultConfig() Config {
	return Config{
		Endpoints:      []string{"http://127.0.0.1:8080"},
		Timeout:        10 * time.Second,
		AttemptTimeout: 3 * time.Second,
		MinBackoff:     50 * time.Millisecond,
		Logger:         slog.New(slog.DiscardHandler),
	}
}

// Validate returns an error that describes what is wrong with the configuration, or nil. Fields that have a default can
// be zero.
func (c Config) Validate() error {
	var wrong []error
	if len(c.Endpoints) == 0 {
		wrong = append(wrong, errors.New("client: no endpoint; specify the URL of a front end"))
	}
	for _, endpoint := range c.Endpoints {
		if _, err := normalEndpoint(endpoint); err != nil {
			wrong = append(wrong, err)
		}
	}
	if c.User != (dems.UserID{}) && !c.User.Valid() {
		wrong = append(wrong, errors.New("client: the user is not a well-formed user ID"))
	}
	if min(c.Timeout, c.AttemptTimeout, c.MinBackoff) < 0 {
		wrong = append(wrong, errors.New("client: a duration is negative"))
	}
	return errors.Join(wrong...)
}

// Client sends requests to a DEMS cluster's front ends. It has a method for each kind of request, and is safe for
// concurrent use.
type Client struct {
	*connection
	user dems.UserID
}

// connection is the part of a Client that the clients of several users share.
type connection struct {
	config    Config
	http      *http.Client
	endpoints *endpoints
	names     map[string]*machines.Name // the servers behind each endpoint's host name
}

// New returns a client for the given configuration. The client doesn't connect until it is first used.
func New(config Config) (*Client, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	defaults := DefaultConfig()
	config.Timeout = cmp.Or(config.Timeout, defaults.Timeout)
	config.AttemptTimeout = cmp.Or(config.AttemptTimeout, defaults.AttemptTimeout)
	config.MinBackoff = cmp.Or(config.MinBackoff, defaults.MinBackoff)
	config.Logger = cmp.Or(config.Logger, defaults.Logger)
	shared := &connection{endpoints: newEndpoints(config.Endpoints)}
	if config.RoundTripper == nil {
		config.RoundTripper = newTransport(config)
		shared.names = namesOf(shared.endpoints.all, config)
	}
	shared.config = config
	shared.http = &http.Client{
		Transport: config.RoundTripper,
		// Don't follow redirects, so that only the configured endpoints get the user's token.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Client{connection: shared, user: config.User}, nil
}

// As returns a client that acts as user, and shares everything else with c.
func (c *Client) As(user dems.UserID) *Client { return &Client{connection: c.connection, user: user} }

// User returns the user that the client acts as.
func (c *Client) User() dems.UserID { return c.user }

// Close closes idle connections. Operations in progress are not interrupted.
func (c *Client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

func newTransport(config Config) *http.Transport {
	handshakeTimeout := 5 * time.Second
	// With no other front end to try, abandoning a slow handshake would only send the client to the back of a busy
	// front end's queue.
	if len(config.Endpoints) == 1 {
		handshakeTimeout = max(handshakeTimeout, config.Timeout)
	}
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            machines.Dial,
		TLSClientConfig:        &tls.Config{RootCAs: config.RootCAs},
		TLSHandshakeTimeout:    handshakeTimeout,
		MaxIdleConns:           0,    // no overall limit: only many concurrent operations leave many idle connections
		MaxIdleConnsPerHost:    4096, // as many as a front end serves at once
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 64 << 10,
		WriteBufferSize:        4 << 10,
		ReadBufferSize:         16 << 10,
		DisableCompression:     true, // a small compressed response could expand to a huge one
		ForceAttemptHTTP2:      true,
		// HTTP/2 requests share a connection, so without pings a dead one would keep being reused.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 5 * time.Second, PingTimeout: 5 * time.Second},
	}
}

// NewKey returns a new idempotency key with 130 random bits.
func NewKey() string { return rand.Text() }
