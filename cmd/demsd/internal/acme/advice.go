package acme

import (
	"context"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"
)

const (
	firstAdviceAfter = 5 * time.Second // so that a front end that keeps restarting does not keep asking
	minAdvicePause   = time.Minute
	maxAdvicePause   = 6 * time.Hour // a CA may have to revoke a certificate within a day
	maxAdviceBytes   = 16 << 10
)

// advice is the CA's recommendation of when to renew the current certificate (ACME Renewal Information, RFC 9773).
type advice struct {
	protocol.RenewalInfo // zero if the CA has given no advice

	askAt         time.Time // when to ask the CA for advice again
	noOrderBefore time.Time // the advice is not followed before this time, in case the CA always asks for a renewal
}

// due returns the time at which the advice calls for a renewal. The second result is false if there is no advice.
func (a *advice) due() (time.Time, bool) {
	return later(a.SelectedTime, a.noOrderBefore), a.HasWindow()
}

// askAdvice fetches new advice for the current certificate, if m.advice.askAt has passed. A failure is harmless,
// because the regular renewal does not depend on advice.
func (m *Manager) askAdvice(ctx context.Context) {
	current := m.current.Load()
	if current == nil || time.Now().Before(m.advice.askAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	info, pause, err := m.fetchAdvice(ctx, current.Leaf)
	window := info.SuggestedWindow
	switch {
	case err != nil:
		m.config.Logger.Debug("the authority gives no advice on renewal", "error", err)
		pause = longestPause
	case info.HasWindow() && window.End.After(window.Start):
		info.SelectedTime = window.Start.Add(time.Duration(m.jitter * float64(window.End.Sub(window.Start))))
		m.advice.RenewalInfo = info
	}
	m.advice.askAt = time.Now().Add(m.withinLifetime(min(max(pause, minAdvicePause), maxAdvicePause)))
}

// fetchAdvice requests the advice for leaf. pause is how long to wait before asking again. It does not use acmez's
// GetRenewalInfo, which rejects a window of one second. Pebble, the CA in the tests, uses such a window to ask for an
// immediate renewal.
func (m *Manager) fetchAdvice(
	ctx context.Context, leaf *x509.Certificate,
) (info protocol.RenewalInfo, pause time.Duration, err error) {
	directory, err := m.client.GetDirectory(ctx)
	if err != nil || directory.RenewalInfo == "" {
		return info, maxAdvicePause, err
	}
	id, err := protocol.ARIUniqueIdentifier(leaf)
	if err != nil {
		return info, 0, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, directory.RenewalInfo+"/"+id, nil)
	if err != nil {
		return info, 0, err
	}

	response, err := m.client.HTTPClient.Do(request)
	if err != nil {
		return info, 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return info, 0, errors.New(response.Status)
	}

	pause, isGiven := retryAfter(response.Header)
	if !isGiven {
		pause = maxAdvicePause
	}
	err = json.UnmarshalRead(io.LimitReader(response.Body, maxAdviceBytes), &info)
	return info, pause, err
}
