//go:build linux

package harness

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dems"
	"dems/client"
)

// signing adds tokens to requests: of the user that the request names, or of an operator if it
// names none. Front ends that demand no tokens use the names.
type signing struct {
	http.RoundTripper
	token func() (func(dems.UserID) (string, error), error)
}

// NewSigningClient returns a client that signs its tokens with a key, as soon as the key exists.
func NewSigningClient(t *testing.T, key string) *http.Client {
	signer := NewClient(t)
	signer.Transport = signing{signer.Transport, sync.OnceValues(func() (func(dems.UserID) (string, error), error) {
		return client.SignedTokens(key, "tests")
	})}
	return signer
}

// RoundTrip implements http.RoundTripper.
func (s signing) RoundTrip(request *http.Request) (*http.Response, error) {
	name := request.Header.Get("Dems-User")
	user, isUser := dems.ParseUserID(name)
	if sign, err := s.token(); err == nil && (isUser || name == "") {
		token, err := sign(user)
		if err != nil {
			return nil, err
		}
		request = request.Clone(request.Context())
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return s.RoundTripper.RoundTrip(request)
}

// TokenKey is the key that signs tokens, if there is one.
func (c *Cluster) TokenKey() string { return filepath.Join(c.PKI(), "tokens.key") }

// Tokens returns a function that signs a token for any user, or nil if the front end demands none.
func (c *Cluster) Tokens() func(dems.UserID) (string, error) {
	c.T.Helper()
	status, body, err := c.Get("/v1/identity")
	if err != nil || status != http.StatusOK {
		c.T.Fatalf("/v1/identity: status %d, %s, %v", status, body, err)
	}
	if strings.Contains(string(body), `"authentication":"off"`) {
		return nil
	}
	sign, err := client.SignedTokens(c.TokenKey(), "soak")
	MustSucceed(c.T, err)
	return sign
}

// UserClient sends the requests of one user, with one token and on its own connections.
type UserClient struct {
	Client *http.Client
	Token  string
}

// NewUserClient signs a token for a user.
func (c *Cluster) NewUserClient(user string, connections int) *UserClient {
	c.T.Helper()
	id, _ := dems.ParseUserID(user)
	sign, err := client.SignedTokens(c.TokenKey(), "tests")
	MustSucceed(c.T, err)
	token, err := sign(id)
	MustSucceed(c.T, err)
	transport := &http.Transport{MaxIdleConnsPerHost: connections}
	c.T.Cleanup(transport.CloseIdleConnections)
	return &UserClient{&http.Client{Transport: transport}, token}
}

// Ask sends a request and returns the status of the answer, 0 if there is none.
func (p *UserClient) Ask(ctx context.Context, method, url, body string) int {
	header := http.Header{"Authorization": {"Bearer " + p.Token}}
	status, _, _ := roundTrip(ctx, p.Client, method, url, header, []byte(body)) // only the status counts
	return status
}
