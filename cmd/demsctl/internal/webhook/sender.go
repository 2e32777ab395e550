// Package webhook posts messages that are signed according to the Standard Webhooks specification, and retries each
// until its receiver accepts it.
//
// It doesn't interpret the messages. Its errors never show secrets, and show only the scheme and host of a URL, because
// paths and queries often contain tokens. It starts no goroutines other than those of net/http.
package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"dems/internal/network/machines"
	"dems/internal/wait"
)

const (
	// firstPause is the pause after a message's first failure. It doubles up to maxPause.
	firstPause = 250 * time.Millisecond
	maxPause   = time.Minute
	// maxRetryAfter bounds the pause that a receiver may ask for.
	maxRetryAfter = time.Hour
	// maxAnswerBytes is how much of a response body is read and discarded, so that the connection can be reused.
	maxAnswerBytes = 64 << 10
)

// ErrGone is the error for a receiver that asks, with status 410, to get no more messages.
var ErrGone = errors.New("the receiver responded with 410 Gone: it wants no more messages")

// ErrTooLarge is the error for a message that the receiver rejects with status 413.
var ErrTooLarge = errors.New("413 Content Too Large")

// Config is the configuration of a Sender.
type Config struct {
	// URL is the address of the receiver, with http or https.
	URL string
	// Secrets are the signing secrets. Each adds one signature to every message. At least one is required.
	Secrets [][]byte
	// Timeout is how long the receiver may take to answer one attempt.
	Timeout time.Duration
	// Transport replaces the HTTP transport. Nil: that of net/http.
	Transport http.RoundTripper
	// Failed is called after an attempt that will be repeated, before the pause. Nil: no calls.
	Failed func(id string, cause error, pause time.Duration)
}

// Sender posts messages to one receiver.
type Sender struct {
	config  Config
	target  *url.URL
	signers []*standardwebhooks.Webhook
}

// NewSender returns a sender. It connects when it is first used.
func NewSender(config Config) (*Sender, error) {
	target, err := url.Parse(config.URL)
	if err != nil || target.Hostname() == "" || target.Scheme != "http" && target.Scheme != "https" {
		return nil, errors.New("specify an http or https URL with a host, such as https://shop.example.org/hooks")
	}
	if len(config.Secrets) == 0 {
		return nil, errors.New("there is no secret to sign with")
	}

	if config.Transport == nil {
		config.Transport = http.DefaultTransport
	}

	s := &Sender{config: config, target: target}
	for _, secret := range config.Secrets {
		signer, err := standardwebhooks.NewWebhookRaw(secret)
		if err != nil {
			return nil, err
		}
		s.signers = append(s.signers, signer)
	}
	return s, nil
}

// Receiver returns the scheme and the host of the receiver.
func (s *Sender) Receiver() string { return origin(s.target) }

func origin(address *url.URL) string { return address.Scheme + "://" + address.Host }

// Send posts the JSON in body until the receiver responds with a 2xx status. Every attempt has the same id, which must
// not contain a full stop. The error is ErrGone, or that of ctx.
func (s *Sender) Send(ctx context.Context, id string, body []byte) error {
	return s.SendDivisible(ctx, id, body, func() bool { return false })
}

// SendDivisible is like Send, for a message that the caller may be able to split. After a 413 response, it calls
// isDivisible. If that reports true, it returns ErrTooLarge instead of retrying.
func (s *Sender) SendDivisible(ctx context.Context, id string, body []byte, isDivisible func() bool) error {
	for backoff := firstPause; ; backoff = min(2*backoff, maxPause) {
		asked, err := s.attempt(ctx, id, body)
		if err == nil || errors.Is(err, ErrGone) {
			return err
		}
		if errors.Is(err, ErrTooLarge) && isDivisible() {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}

		pause := max(asked, backoff-rand.N(backoff/4))
		if s.config.Failed != nil {
			s.config.Failed(id, err, pause)
		}
		if !wait.For(ctx, pause) {
			return ctx.Err()
		}
	}
}

// attempt posts a message once. With an error, it returns the pause that the receiver asks for.
func (s *Sender) attempt(ctx context.Context, id string, body []byte) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	request, err := s.request(ctx, id, body)
	if err != nil {
		return 0, err
	}

	// Use the transport directly, because an http.Client would put the URL into errors. It would also follow most
	// redirects with a GET that has no body, and if that succeeded, the message would wrongly count as delivered.
	answer, err := s.config.Transport.RoundTrip(request)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("no response within %v", s.config.Timeout)
	}
	if err != nil {
		return 0, machines.ExplainProxy(s.config.Transport, request, err)
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, maxAnswerBytes) // the status alone decides

	return retryAfter(answer.Header), machines.ExplainProxy(s.config.Transport, request, judge(answer))
}

// request returns a signed request. Receivers reject old timestamps, so each attempt is signed again.
func (s *Sender) request(ctx context.Context, id string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL cannot be used")
	}

	now := time.Now()
	signatures := make([]string, len(s.signers))
	for i, signer := range s.signers {
		signatures[i], err = signer.Sign(id, now, body)
		if err != nil {
			return nil, err
		}
	}

	if user := s.target.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "dems-relay")
	request.Header.Set(standardwebhooks.HeaderWebhookID, id)
	request.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	request.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	return request, nil
}

// judge returns nil if the response accepts the message, and otherwise an error that says why not.
func judge(answer *http.Response) error {
	status := strings.TrimSpace(strconv.Itoa(answer.StatusCode) + " " + http.StatusText(answer.StatusCode))
	location, err := answer.Location()

	switch {
	case answer.StatusCode/100 == 2:
		return nil
	case answer.StatusCode == http.StatusGone:
		return ErrGone
	case answer.StatusCode == http.StatusRequestEntityTooLarge:
		return ErrTooLarge
	case answer.StatusCode/100 == 3 && err == nil:
		return fmt.Errorf("%s to an address at %s; redirects are not followed, so specify the final URL",
			status, origin(location))
	}
	return errors.New(status)
}

// retryAfter returns the delay in the Retry-After header, which is in seconds or a date. It returns 0 if there is none.
func retryAfter(header http.Header) time.Duration {
	value := header.Get("Retry-After")

	if date, err := http.ParseTime(value); err == nil {
		return min(max(time.Until(date), 0), maxRetryAfter)
	}

	seconds, _ := strconv.ParseUint(value, 10, 32) // 0 if not a number; the maximum if too large
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}
