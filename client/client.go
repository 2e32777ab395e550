package client

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dems"
	"dems/internal/network/machines"
)

// Config is the configuration of a Client.
type Config struct {
	// Endpoints are the URLs of front ends, as in http://127.0.0.1:8080, in the order in which they
	// are tried. At least one. If a name has several addresses, the client leaves a machine that is
	// silent or not ready for another one, unless it uses a proxy or RoundTripper is set.
	Endpoints []string
	// User is the user whose operations the client does. It names the user log, and is sent as the
	// header Dems-User where authentication is off. The zero user is enough for everything but
	// operations.
	User dems.UserID
	// Token returns the bearer token for the operations of a user or, for the zero user, for
	// everything else: the cluster, incidents, backups. It is called for every attempt. Nil where
	// authentication is off.
	Token func(dems.UserID) (string, error)
	// Unattended tells front ends that no person watches this client. The cluster status then
	// announces the expiry of a manager's, auditor's or operator's token, as it does for a shop's.
	Unattended bool
	// Timeout is how long one operation may take with all its retries, unless its context ends
	// earlier. Default 10 s. If it is shorter than an election (some seconds on bad days),
	// operations fail that would have succeeded.
	Timeout time.Duration
	// FailFast ends an operation at once where no front end takes the connection. Without it the
	// client keeps asking until Timeout, so that it outlasts a restart of its only front end.
	FailFast bool
	// AttemptTimeout is how long one front end may take while another one could be asked. Default 3
	// s. The last one gets all the time that is left.
	AttemptTimeout time.Duration
	// MinBackoff is the pause after every front end was asked in vain. It doubles up to 1 s, and is
	// shortened at random by up to a half. Default 50 ms.
	MinBackoff time.Duration
	// UserLog is where operations are recorded; nil: nowhere.
	UserLog *UserLog
	// Logger gets retries (Info) and user log records that could not be written (Warn). Default:
	// nothing is logged.
	Logger *slog.Logger
	// RoundTripper replaces the HTTP transport. Default: one of the client's own, for any number of
	// connections.
	RoundTripper http.RoundTripper
	// RootCAs are the authorities that certificates of front ends are checked against. Default: those
	// of the system. A RoundTripper does its own checks.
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

// Validate says what is wrong with a configuration. Zero fields that have a default are fine.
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

// Client asks front ends. It has many methods because each request is one. It is safe for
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
	names     map[string]*machines.Name // by endpoint
}

// New returns a client. It connects when it is first used.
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
		// Only the configured endpoints get the user's token.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Client{connection: shared, user: config.User}, nil
}

// As returns a client for another user that shares everything else with this one.
func (c *Client) As(user dems.UserID) *Client { return &Client{connection: c.connection, user: user} }

// User returns the user whose operations the client does.
func (c *Client) User() dems.UserID { return c.user }

// Close closes idle connections. Operations in progress go on.
func (c *Client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

func newTransport(config Config) *http.Transport {
	handshakeTimeout := 5 * time.Second
	if len(config.Endpoints) == 1 { // in a crowd, giving up would only lose the place in the line
		handshakeTimeout = max(handshakeTimeout, config.Timeout)
	}
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            machines.Dial,
		TLSClientConfig:        &tls.Config{RootCAs: config.RootCAs},
		TLSHandshakeTimeout:    handshakeTimeout,
		MaxIdleConns:           0,    // no limit in all: idle connections are few unless operations are many
		MaxIdleConnsPerHost:    4096, // as many as a front end serves at once
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 64 << 10,
		WriteBufferSize:        4 << 10,
		ReadBufferSize:         16 << 10,
		DisableCompression:     true, // a small answer could become a huge one
		ForceAttemptHTTP2:      true,
		// Requests share a connection of HTTP/2, so a dead one would be used again and again.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 5 * time.Second, PingTimeout: 5 * time.Second},
	}
}

// NewKey returns a new idempotency key: 130 random bits.
func NewKey() string { return rand.Text() }

// normalEndpoint checks the URL of a front end and returns it without blanks around it and without
// a slash at the end.
func normalEndpoint(endpoint string) (string, error) {
	endpoint = strings.TrimSpace(endpoint) // lists are written with blanks after the commas, too
	parsed, err := url.Parse(endpoint)
	if err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https") {
		return "", fmt.Errorf("endpoint %q: use an http or https URL with a host, such as http://127.0.0.1:8080",
			endpoint)
	}
	if parsed.User != nil || parsed.RawQuery != "" || parsed.Fragment != "" {
		return "", fmt.Errorf("endpoint %q: a front end's URL must not have a user, query or fragment", endpoint)
	}
	return strings.TrimRight(endpoint, "/"), nil
}
