package rest

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/signin"
)

// fakeAccounts accepts every code and link, and creates an account each time. A link is the key of its event.
type fakeAccounts struct{}

func (fakeAccounts) SendsMail() bool      { return false }
func (fakeAccounts) PrivacyURL() string   { return "" }
func (fakeAccounts) LimitsAccounts() bool { return true }
func (fakeAccounts) Forget(dems.UserID)   {}

func (fakeAccounts) Request(context.Context, signin.Visit, netip.Prefix, func()) (signin.Receipt, error) {
	return signin.Receipt{}, nil
}

func (fakeAccounts) CheckCode(_ context.Context, address contact.Address, _ string, _ netip.Prefix) (signin.Proof, error) {
	return signin.Proof{Visit: signin.Visit{Address: address}}, nil
}

func (fakeAccounts) OpenLink(_ context.Context, link string) (proof signin.Proof, _ error) {
	if proof.Event.UnmarshalText([]byte(link)) != nil {
		return proof, &dems.Error{Code: dems.InvalidSignInCode}
	}
	return proof, nil
}

func (fakeAccounts) Accounts(_ context.Context, _ contact.Address, choice signin.Choice) ([]cluster.Contact, error) {
	return []cluster.Contact{{Contact: dems.Contact{Customer: dems.UserID{City: choice.City, Role: dems.Customer, Name: "new"}}}}, nil
}

func (fakeAccounts) Issue(context.Context, cluster.Contact, signin.Proof) (string, time.Time, error) {
	return "token", restTime, nil
}

// No error may quote the address. A new account's city is the requested one, or that of the link's event, or else the
// cluster's first (MTL).
func TestSignInBodies(t *testing.T) {
	h := newRESTTest(new(restFake))
	for _, test := range []struct{ path, body, want string }{
		{signInsPath, `{"email":"zoe@example.org","eventType":"play","eventID":"TOR:hamlet"}`, "accepted"},
		{signInsPath, `{"email":"zoe@example.org","eventType":"play"}`, "malformed_request"},
		{signInsPath, `{"email":"zoe@example.org","eventType":"https:","eventID":"/example.org"}`, "malformed_request"},
		{signInsPath, `{"email":"zoe@example.org\r\nBcc: bob@example.org"}`, "malformed_request"},
		{signInsPath, `{"zoe@example.org":""}`, "malformed_request"},
		{accountTokensPath, `{"email":"zoe@example.org"}`, "malformed_request"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1","link":"play/TOR:hamlet"}`, "malformed_request"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1","city":"zoe"}`, "malformed_request"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1","customerID":"zoe"}`, "invalid_user_id"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1","city":"otw"}`, "OTWC:new"},
		{accountTokensPath, `{"email":"zoe@example.org","code":"1"}`, "MTLC:new"},
		{accountTokensPath, `{"link":"play/TOR:hamlet"}`, "TORC:new"},
		{accountTokensPath, `{"link":"play/TOR:hamlet"}`, `"eventType":"play","eventID":"TOR:hamlet"`},
		{accountTokensPath, `{"link":"play/TOR:hamlet","dryRun":true}`, `{"customerID":"TORC:new"`}, // a token would come first
	} {
		response, body := send(t, h, call{method: "POST", target: test.path, body: test.body})
		quotesRequest := response.StatusCode >= 400 && strings.Contains(body, "zoe")
		if !strings.Contains(body, test.want) || quotesRequest || response.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: got %s with %v, want %s", test.body, body, response.Header, test.want)
		}
	}
}

// Otherwise, the response time could reveal whether an address has an account.
func TestSignInTakesAFixedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		expectStatus(t, newRESTTest(new(restFake)), validCalls["requestSignIn"], 202)
		if took := time.Since(began); took != signInDuration {
			t.Errorf("it took %v, want %v", took, signInDuration)
		}
	})
}

func TestSignInNeedsMail(t *testing.T) {
	withoutMail := NewHandler(new(restFake), Config{})
	for _, name := range []string{"requestSignIn", "createAccountToken"} {
		expectStatus(t, withoutMail, validCalls[name], 404)
	}
}

// A link's secret follows a #, so browsers don't send it. If a mail program escapes the # as %23, or twice as %2523,
// the secret ends up in the path.
func TestEscapedSignInLinkIsNotLogged(t *testing.T) {
	const secret = "bm90IGEgcmVhbCBzZWNyZXQsIGJ1dCBhcyBsb25nIGFzIG9uZQ"
	for _, prefix := range []string{"/%23sign-in=", "/%23sign-in%3D", "/%2523sign-in%253D", "/tickets/%23sign-in="} {
		x := exchange{request: call{method: "GET", target: prefix + secret}.request()}
		if logged := x.loggedPath(); strings.Contains(logged, secret[:8]) { // not even its beginning
			t.Errorf("%s is logged as %s", prefix, logged)
		}
	}
}

// visitRecorder keeps the latest request for a message.
type visitRecorder struct {
	fakeAccounts
	visit signin.Visit
}

func (r *visitRecorder) Request(_ context.Context, visit signin.Visit, _ netip.Prefix, _ func()) (signin.Receipt, error) {
	r.visit = visit
	return signin.Receipt{}, nil
}

func TestSignInFollowsAcceptLanguage(t *testing.T) {
	for name, test := range map[string]struct {
		languages    []string
		header, want string
	}{
		"the guest's choice":     {[]string{"fr", "en"}, "en-CA,fr;q=0.9", "en"},
		"none that is turned on": {[]string{"fr", "en"}, "de", "fr"},
		"a malformed header":     {[]string{"fr", "en"}, ";q=;", "fr"},
		"no languages":           {nil, "fr", "en"},
	} {
		h := newRESTTest(new(restFake), func(config *Config) { config.Languages = test.languages })
		recorder := new(visitRecorder)
		h.signIns.service = recorder

		headers := []string{"Accept-Language", test.header}
		response, body := send(t, h, call{method: "POST", target: signInsPath, body: `{"email":"zoe@example.org"}`, headers: headers})
		if response.StatusCode != http.StatusAccepted {
			t.Fatalf("%s: got %s, want 202", name, body)
		}
		if got := recorder.visit.Language.Code; got != test.want {
			t.Errorf("%s: the message is in %s, want %s", name, got, test.want)
		}
	}
}

func TestConfigRejectsAnUnknownLanguage(t *testing.T) {
	if err := (Config{Languages: []string{"fr", "tlh"}}).Validate(); err == nil || !strings.Contains(err.Error(), "tlh") {
		t.Errorf("got %v, want an error about tlh", err)
	}
}
