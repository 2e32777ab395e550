package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
)

// tokens has the identity of each token in tests.
var tokens = map[string]access.Identity{
	"customer-token": userIdentity("MTLC0001"),
	"manager-token":  userIdentity("TORM2345"),
	"shop-token":     userIdentity("TORS:webshop"),
	"door-token":     userIdentity("TORD:gate-1"),
	"auditor-token":  {Role: access.Auditor, Name: "backup", Expires: restTime},
	"operator-token": {Role: access.Operator, Name: "alice", Expires: restTime},
	"monitor-token":  {Role: access.Monitor, Name: "prometheus", Expires: restTime},
}

func userIdentity(id string) access.Identity {
	user, _ := dems.ParseUserID(id)
	identity := access.UserIdentity(user)
	identity.Expires = restTime
	return identity
}

// verify is a Config.Verify that accepts the tokens in the table above. The detail of its error is "true" if the token
// is empty, and "false" if it is unknown, so that tests can tell what the handler has passed.
func verify(token string) (access.Identity, error) {
	identity, known := tokens[token]
	if !known {
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated, Detail: fmt.Sprintf("%t", token == "")}
	}
	return identity, nil
}

func withTokens(c *Config) { c.Verify = verify }

// withBearer returns a call with a token instead of a user.
func (c call) withBearer(token string) call {
	return c.with(func(c *call) { c.user, c.headers = "", append(c.headers, "Authorization", "Bearer "+token) })
}

const (
	anyCaller         = "anonymous customer manager auditor operator shop door monitor"
	anyRoleButMonitor = "customer manager auditor operator shop door"
	anyUser           = "customer manager shop door"
)

// roleTable lists for each route the callers that get past the front end. TestRolesOfOperations has what the nodes decide.
var roleTable = map[string]string{
	"live":               anyCaller,
	"ready":              anyCaller,
	"getOpenAPI":         anyCaller,
	"getIdentity":        anyCaller,
	"requestSignIn":      anyCaller,
	"createAccountToken": anyCaller,
	"allHealthy":         anyCaller,
	"getRegistry":        anyRoleButMonitor,
	"browseEvents":       anyRoleButMonitor,
	"getTypes":           anyRoleButMonitor,
	"getSettings":        anyRoleButMonitor,
	"getPlan":            anyRoleButMonitor,
	"listPlans":          anyRoleButMonitor,
	"getPlaces":          anyRoleButMonitor,
	"batch":              anyUser,
	"getChanges":         "customer manager auditor operator shop",
	"export":             "manager auditor operator shop",
	"trimHistory":        "operator",
	"putSettings":        "operator",
	"startMail":          "operator",
	"stopMail":           "operator",
	"testMail":           "operator",
	"acceptLoss":         "operator",
	"upgradeCluster":     "operator",
	"putNode":            "operator",
	"removeNode":         "operator",
	"putCity":            "operator",
	"getRevocations":     "operator",
	"revoke":             "operator",
	"transferLeadership": "operator",
	"replaceNode":        "operator",
	"injectFault":        "operator",
	"endFaults":          "operator",
	"getCityLog":         "manager auditor operator",
	"previewImport":      "manager",
	"import":             "manager",
	"previewPlan":        "manager",
	"findAccounts":       "manager",
	"keyGuests":          "manager",
	"getGuestRecord":     "manager",
	"linkGuests":         "manager",
	"writeWorkbook":      "manager",
	"searchContacts":     "manager",
	"writeContacts":      "manager",
	"getAudience":        "manager",
	"writeToGuests":      "manager",
	"resendTickets":      "manager",
	"putPlan":            "manager",
	"drawQRCodes":        "customer manager shop",
	"scanQRCode":         "manager door",
	"getDoorList":        "manager door",
	"searchTickets":      "manager shop",
	"getContact":         "customer manager",
	"putContact":         "customer manager",
	"eraseContact":       "customer manager",
	"getMailStatus":      "manager auditor operator monitor",
	"getTrouble":         "manager auditor operator monitor",
	"listUnsentMail":     "manager operator",
	"getCluster":         "auditor operator monitor",
	"metrics":            "auditor operator monitor",
	"watchVotes":         "auditor operator",
	"getIncidents":       "auditor operator",
	"saveSnapshot":       "auditor operator",
	"getBackupLog":       "auditor operator",
}

// TestRoles sends every request without a token and with one of every role. Forbidden requests
// never reach the cluster.
func TestRoles(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake, withTokens)
	forEachRoute(t, func(name string, r *route, _ object) {
		allowed := strings.Fields(roleTable[name])
		if len(allowed) == 0 && r.op != 0 {
			allowed = strings.Fields(anyUser) // TestRolesOfOperations shows how the state machine tells them apart
		}
		if len(allowed) == 0 {
			t.Fatalf("%s is not in the table", name)
		}
		for _, token := range []string{
			"", "customer-token", "manager-token", "auditor-token", "operator-token", "shop-token", "door-token", "monitor-token",
		} {
			called, c := len(fake.calledMethods()), validCalls[name].withBearer(token)
			if token == "" {
				c = validCalls[name].with(func(c *call) { c.user = "TORM2345" }) // Dems-User is no substitute for a token
			}
			response, body := send(t, h, c)
			want := map[bool]int{true: 401, false: 403}[token == ""]
			if role := cmp.Or(strings.TrimSuffix(token, "-token"), "anonymous"); slices.Contains(allowed, role) {
				if response.StatusCode >= 300 {
					t.Errorf("%s with %q: %d %s", name, token, response.StatusCode, body)
				}
			} else if response.StatusCode != want || len(fake.calledMethods()) != called {
				t.Errorf("%s with %q: %d %s, want %d; cluster %v", name, token, response.StatusCode, body, want, fake.calledMethods()[called:])
			}
		}
	})
}

// TestCredentials shows that anything but a valid token is refused, and that contradictions are
// explained.
func TestCredentials(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake, withTokens)
	const emptyToken, unknownToken = "true", "false" // see verify
	for _, test := range []struct {
		headers []string
		status  int
		detail  string
	}{
		{[]string{"Authorization", "Bearer customer-token"}, 201, ""},
		{[]string{"Authorization", "bearer  customer-token "}, 201, ""},
		{[]string{"Authorization", "Bearer customer-token", "Dems-User", "mtlc0001"}, 201, ""},
		{nil, 401, emptyToken},
		{[]string{"Authorization", "Bearer"}, 401, emptyToken},
		{[]string{"Authorization", "Bearer nonsense"}, 401, unknownToken},
		{[]string{"Authorization", "Basic customer-token"}, 401, unknownToken},
		{[]string{"Authorization", "customer-token, customer-token"}, 401, unknownToken},
		{[]string{"Authorization", "Bearer customer-token", "Dems-User", "MTLC0002"}, 400, "someone else"},
		{[]string{"Authorization", "Bearer operator-token", "Dems-User", "MTLC0001"}, 400, "someone else"},
		{[]string{"Authorization", "Bearer customer-token", "Authorization", "Bearer manager-token"}, 400, "2 Authorization"},
		{[]string{"Authorization", "Bearer operator-token"}, 403, "customer or manager"},
	} {
		c := validCalls["bookEvent"].with(func(c *call) { c.user, c.headers, c.host = "", test.headers, "dems.example.org" })
		response, body := send(t, h, c)
		if response.StatusCode != test.status || !strings.Contains(body, test.detail) {
			t.Errorf("%v: %d %s, want %d", test.headers, response.StatusCode, body, test.status)
		}
		if asks := response.Header.Get("WWW-Authenticate"); (asks == `Bearer realm="dems"`) != (test.status == 401) {
			t.Errorf("%v: WWW-Authenticate is %q", test.headers, asks)
		}
	}
	if calls := fake.calledMethods(); len(calls) != 3 { // the three cases with 201
		t.Errorf("the cluster was asked: %v", calls)
	}
}

// The tokens expire at restTime. "faults" says that the caller may inject faults.
func TestIdentity(t *testing.T) {
	for token, want := range map[string]string{
		"":               `{"authentication":"token"}`,
		"customer-token": `{"authentication":"token","user":"MTLC0001","role":"customer","expires":"2026-05-10T09:30:00.1259-04:00"}`,
		"operator-token": `{"authentication":"token","name":"alice","role":"operator","expires":"2026-05-10T09:30:00.1259-04:00","faults":true}`,
		"nonsense":       `"code":"unauthenticated"`,
	} {
		c := validCalls["getIdentity"]
		if token != "" {
			c = c.withBearer(token)
		}
		if _, body := send(t, newRESTTest(new(restFake), withTokens), c); !strings.Contains(body, want) {
			t.Errorf("%q: %s, want %s", token, body, want)
		}
	}
	if _, body := send(t, newRESTTest(new(restFake)), validCalls["getIdentity"]); body != `{"authentication":"off","faults":true}` {
		t.Errorf("without authentication: %s", body)
	}
}

// TestBeforeRevocationsAreKnown shows that a token that might have been revoked can be used to monitor and repair the
// cluster, but not to book or to read data.
func TestBeforeRevocationsAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known := time.Now().Add(time.Hour) // when the front end learns which tokens are revoked
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Verify = func(token string) (access.Identity, error) {
				if time.Now().Before(known) {
					return tokens[token], &dems.Error{Code: dems.Unavailable}
				}
				return tokens[token], nil
			}
		})
		for name, want := range map[string][2]int{ // the status for a customer, and for an operator
			"bookEvent": {503, 403}, "getRegistry": {503, 200}, "getCluster": {503, 200}, "replaceNode": {503, 202},
			"metrics": {503, 200}, "getIncidents": {503, 503}, "getCityLog": {503, 503}, "saveSnapshot": {503, 503},
		} {
			for i, token := range []string{"customer-token", "operator-token"} {
				if response, body := send(t, h, validCalls[name].withBearer(token)); response.StatusCode != want[i] {
					t.Errorf("%s with %s: %d %s, want %d", name, token, response.StatusCode, body, want[i])
				}
			}
		}
		known = time.Now().Add(startTimeout / 2) // a request that arrives shortly before that time waits for it
		if response, _ := send(t, h, validCalls["bookEvent"].withBearer("customer-token")); response.StatusCode != http.StatusCreated {
			t.Errorf("a request to a front end that has just started gets %d", response.StatusCode)
		}
	})
}

// The manager is in Toronto.
func TestManagersReadTheLogOfTheirCityOnly(t *testing.T) {
	h := newRESTTest(new(restFake), withTokens)
	for token, want := range map[string]int{"manager-token": 403, "auditor-token": 200} {
		c := call{method: "GET", target: "/v1/logs/MTL"}.withBearer(token)
		if response, body := send(t, h, c); response.StatusCode != want {
			t.Errorf("%s: %d %s", token, response.StatusCode, body)
		}
	}
}

// TestTokensAreForwardedButNotLogged shows that calls to nodes carry the token, and that no log
// line has it, not even after a panic.
func TestTokensAreForwardedButNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var carried []string
		fake := &restFake{answer: func(ctx context.Context, command dems.Command) (frontend.Reply, error) {
			carried = append(carried, access.Bearer(ctx))
			switch command.Op {
			case dems.BookEvent:
				panic(fmt.Sprintf("%T", ctx))
			case dems.CancelEvent:
				return frontend.Reply{}, errors.New("a bug")
			}
			return agreed(command), nil
		}}
		h := newRESTTest(fake, withTokens, func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		})
		for _, name := range []string{"bookEvent", "cancelEvent", "getBookingSchedule", "getCluster", "replaceNode"} {
			send(t, h, validCalls[name].withBearer("customer-token"))
			send(t, h, validCalls[name].withBearer("secret-token"))
		}
		// Only the first three calls are open to a customer, and secret-token is invalid.
		if !slices.Equal(carried, slices.Repeat([]string{"customer-token"}, 3)) {
			t.Errorf("the calls carry %q", carried)
		}
		synctest.Wait() // for the audit trail
		if text := log.String(); strings.Contains(text, "-token") || !strings.Contains(text, "by=MTLC0001") || !strings.Contains(text, "panic") {
			t.Errorf("logged: %s", text)
		}
	})
}

// TestKeysNotFetched shows that a request fails immediately if the signing keys of its identity provider could not be
// fetched.
func TestKeysNotFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.Verify = func(string) (access.Identity, error) { return access.Identity{}, access.ErrKeysNotFetched }
		})

		start := time.Now()
		response, _ := send(t, h, validCalls["bookEvent"].withBearer("token"))
		if response.StatusCode != http.StatusServiceUnavailable || time.Since(start) > 0 {
			t.Errorf("status %d after %v", response.StatusCode, time.Since(start))
		}

		h.Flush()
		if !strings.Contains(log.String(), `reason="The token's signing key is unknown`) {
			t.Errorf("the log says %s", &log)
		}
	})
}

// TestUserHeaderInLatin1 sends a pasted no-break space as browsers do.
func TestUserHeaderInLatin1(t *testing.T) {
	request := validCalls["bookEvent"].withBearer("customer-token").with(func(c *call) { c.user = "MTLC0001\xa0" })
	response, body := send(t, newRESTTest(new(restFake), withTokens), request)
	if response.StatusCode != http.StatusCreated {
		t.Errorf("status %d: %s", response.StatusCode, body)
	}
}
