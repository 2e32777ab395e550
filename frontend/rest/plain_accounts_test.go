package rest

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/signin"
)

// fakePlainAccounts accepts the code 1, and the links that fakeAccounts accepts.
type fakePlainAccounts struct{ fakeAccounts }

func (fakePlainAccounts) Request(_ context.Context, visit signin.Visit, _ netip.Prefix, _ func()) error {
	if visit.Address.Canonical != "zoe@example.org" {
		return &dems.Error{Code: dems.RateLimited}
	}
	return nil
}

func (fakePlainAccounts) CheckCode(_ contact.Address, code string, _ netip.Prefix) error {
	if code != "1" {
		return &dems.Error{Code: dems.InvalidSignInCode}
	}
	return nil
}

func (f fakePlainAccounts) OpenLink(link string) (signin.Visit, error) {
	proof, err := f.fakeAccounts.OpenLink(context.Background(), link)
	return proof.Visit, err
}

func (fakePlainAccounts) Issue(cluster.Contact) (string, time.Time, error) {
	return "plain", restTime, nil
}

func TestConfigAccountsSignsIn(t *testing.T) {
	h := NewHandler(new(restFake), Config{Accounts: fakePlainAccounts{}})
	h.signIns.cluster = fakeAccounts{}
	if h.config.limitsAccounts() {
		t.Error("the limits on accounts are on")
	}

	for _, test := range []struct{ path, body, want string }{
		{signInsPath, `{"email":"zoe@example.org"}`, "accepted"},
		{signInsPath, `{"email":"bob@example.org"}`, "rate_limited"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1"}`, `"token":"plain"`},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1"}`, `"email":"zoe@example.org"`},
		{accountTokensPath, `{"email":"zoe@example.org","code":"2"}`, "invalid_sign_in_code"},
		{accountTokensPath, `{"link":"play/TOR:hamlet"}`, `"eventID":"TOR:hamlet"`},
		{accountTokensPath, `{"link":"damaged"}`, "invalid_sign_in_code"},
	} {
		if _, body := send(t, h, call{method: "POST", target: test.path, body: test.body}); !strings.Contains(body, test.want) {
			t.Errorf("%s: got %s, want %s", test.body, body, test.want)
		}
	}
}
