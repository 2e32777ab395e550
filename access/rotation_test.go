package access

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/internal/harmless"
)

// runWithProvider returns once a verifier in a bubble has the keys of a new provider.
func runWithProvider(t *testing.T) (*authority, *providerTransport) {
	t.Helper()
	a, l := newAuthority(t, nil), newProviderTransport(t)
	runVerifier(t, a, l, a.writeIssuers(t, oneProvider))
	synctest.Wait()
	return a, l
}

func (l *providerTransport) customerToken(t *testing.T) string {
	t.Helper()
	return l.token(t, map[string]any{"dems_user": "MTLC0001", "exp": time.Now().Unix() + 3600})
}

// withHeader replaces the header of a token.
func withHeader(token, header string) string {
	_, rest, _ := strings.Cut(token, ".")
	return base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + rest
}

// verifyAfterFetch verifies a token as a front end does: it waits for a fetch. No time passes.
func verifyAfterFetch(v *Verifier, token string) error {
	_, err := v.Verify(token)
	if errors.Is(err, errFetchingKeys) {
		synctest.Wait()
		_, err = v.Verify(token)
	}
	return err
}

func wantAfterFetch(t *testing.T, v *Verifier, token string, want error) {
	t.Helper()
	err := verifyAfterFetch(v, token)
	if !errors.Is(err, want) {
		t.Errorf("got %q, want %q", Reason(err), Reason(want))
	}
}

// Anybody can send a token with an unknown key, so that may raise the alarm only while the provider is down.
func TestUnknownKeyIsHarmlessWhileTheProviderWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		good := l.customerToken(t)
		for number, isDown := range []bool{false, true, false} {
			l.cut.Store(isDown)
			time.Sleep(retryInterval)
			_ = verifyAfterFetch(a.verifier, withHeader(good, fmt.Sprintf(`{"alg":"RS256","kid":"first-%d"}`, number)))

			err := verifyAfterFetch(a.verifier, withHeader(good, fmt.Sprintf(`{"alg":"RS256","kid":"second-%d"}`, number)))
			if !errors.Is(err, ErrKeysNotFetched) || harmless.Is(err) == isDown {
				t.Errorf("the provider is down: %t; got %v, which is harmless: %t", isDown, err, harmless.Is(err))
			}
		}
	})
}

// TestRotatedKey shows that a good token of a new key is never refused as invalid.
func TestRotatedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		old := l.customerToken(t)
		wantAfterFetch(t, a.verifier, old, nil)

		l.provider.rotate(t)
		wantAfterFetch(t, a.verifier, l.customerToken(t), nil)
		wantAfterFetch(t, a.verifier, old, errUnknownKey)

		// It is too early for another fetch, and then the provider is away.
		l.provider.rotate(t)
		fresh := l.customerToken(t)
		wantAfterFetch(t, a.verifier, fresh, ErrKeysNotFetched)
		l.cut.Store(true)
		time.Sleep(retryInterval)
		wantAfterFetch(t, a.verifier, fresh, ErrKeysNotFetched)

		l.cut.Store(false)
		time.Sleep(retryInterval)
		wantAfterFetch(t, a.verifier, fresh, nil)
	})
}

func TestRotatedKeyWithoutID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		l.provider.rotate(t)
		l.provider.key.KeyID = ""
		wantAfterFetch(t, a.verifier, l.customerToken(t), nil)
	})
}

// TestUnknownKeys shows that tokens with made-up keys cause one fetch in 30 seconds.
func TestUnknownKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		good := l.customerToken(t)
		before := l.requests.Load()

		const tokensPerInterval, intervals = 300, 4
		for i := range tokensPerInterval * intervals {
			want := ErrKeysNotFetched
			if i%tokensPerInterval == 0 {
				want = errUnknownKey
			}
			wantAfterFetch(t, a.verifier, withHeader(good, fmt.Sprintf(`{"alg":"RS256","kid":"%d"}`, i)), want)
			time.Sleep(retryInterval / tokensPerInterval)
		}

		fetches := (l.requests.Load() - before) / 2
		remembered := len(a.verifier.trust.Load().issuers[issuerURL].provider.wanted)
		if fetches != intervals || remembered > maxWantedKeys {
			t.Errorf("%d fetches in %d intervals, %d IDs remembered", fetches, intervals, remembered)
		}
		wantAccepted(t, a.verifier, good, "MTLC0001")
	})
}
