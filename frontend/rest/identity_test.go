package rest

import (
	"bytes"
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

// verify is a Config.Verify that accepts tokens.
func verify(token string) (access.Identity, error) {
	identity, known := tokens[token]
	if !known {
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated, Detail: fmt.Sprintf("%t", token == "")}
	}
	return identity, nil
}

func withTokens(c *Config) { c.Verify = verify }

// bearing returns a call with a token instead of a user.
func (c call) bearing(token string) call {
	return c.with(func(c *call) { c.user, c.headers = "", append(c.headers, "Authorization", "Bearer "+token) })
}

// roleTable says for each operation whether requests without a token, customers, managers, auditors,
// operators, shops, doors and monitors get past the front end. TestRolesOfOperations has what the nodes decide.
var roleTable = map[string]string{
	"live": "✓✓✓✓✓✓✓✓", "ready": "✓✓✓✓✓✓✓✓", "getOpenAPI": "✓✓✓✓✓✓✓✓", "getIdentity": "✓✓✓✓✓✓✓✓",
	"getRegistry": "-✓✓✓✓✓✓-", "browseEvents": "-✓✓✓✓✓✓-",
	"batch":      "-✓✓--✓✓-",
	"getChanges": "-✓✓✓✓✓--", "export": "--✓✓✓✓--", "trimHistory": "----✓---",
	"getTypes": "-✓✓✓✓✓✓-", "getSettings": "-✓✓✓✓✓✓-", "putSettings": "----✓---",
	"getCityLog": "--✓✓✓---", "previewImport": "--✓-----", "import": "--✓-----", "drawQRCodes": "-✓✓--✓--",
	"scanQRCode": "--✓---✓-", "previewPlan": "--✓-----", "searchTickets": "--✓--✓--", "getDoorList": "--✓---✓-",
	"allHealthy": "✓✓✓✓✓✓✓✓", "getTrouble": "--✓✓✓--✓",
	"getCluster": "---✓✓--✓", "watchVotes": "---✓✓---", "getIncidents": "---✓✓---", "metrics": "---✓✓--✓", "saveSnapshot": "---✓✓---",
	"upgradeCluster": "----✓---", "putNode": "----✓---", "removeNode": "----✓---", "putCity": "----✓---",
	"getRevocations": "----✓---", "revoke": "----✓---", "getBackupLog": "---✓✓---",
	"transferLeadership": "----✓---", "replaceNode": "----✓---", "injectFault": "----✓---", "endFaults": "----✓---",
	"putPlan": "--✓-----", "getPlan": "-✓✓✓✓✓✓-", "listPlans": "-✓✓✓✓✓✓-", "getPlaces": "-✓✓✓✓✓✓-",
}

// TestRoles sends every request without a token and with one of every role. Forbidden requests
// never reach the cluster.
func TestRoles(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake, withTokens)
	walk(t, func(name string, r *route, _ object) {
		row := []rune(roleTable[name])
		if len(row) == 0 && r.op != 0 {
			row = []rune("-✓✓--✓✓-") // every user; TestRolesOfOperations shows how the state machine tells them apart
		}
		if len(row) != 8 {
			t.Fatalf("%s is not in the table", name)
		}
		for i, token := range []string{
			"", "customer-token", "manager-token", "auditor-token", "operator-token", "shop-token", "door-token", "monitor-token",
		} {
			called, c := len(fake.seen()), validCalls[name].bearing(token)
			if token == "" {
				c = validCalls[name].with(func(c *call) { c.user = "TORM2345" }) // has no effect
			}
			response, body := send(t, h, c)
			want := map[bool]int{true: 401, false: 403}[token == ""]
			if row[i] == '✓' {
				if response.StatusCode >= 300 {
					t.Errorf("%s with %q: %d %s", name, token, response.StatusCode, body)
				}
			} else if response.StatusCode != want || len(fake.seen()) != called {
				t.Errorf("%s with %q: %d %s, want %d; cluster %v", name, token, response.StatusCode, body, want, fake.seen()[called:])
			}
		}
	})
}

// TestCredentials shows that anything but a valid token is refused, and that contradictions are
// explained.
func TestCredentials(t *testing.T) {
	fake := new(restFake)
	h := newRESTTest(fake, withTokens)
	for _, test := range []struct {
		headers []string
		status  int
		detail  string
	}{
		{[]string{"Authorization", "Bearer customer-token"}, 201, ""},
		{[]string{"Authorization", "bearer  customer-token "}, 201, ""},
		{[]string{"Authorization", "Bearer customer-token", "Dems-User", "mtlc0001"}, 201, ""},
		{nil, 401, "true"},
		{[]string{"Authorization", "Bearer"}, 401, "true"},
		{[]string{"Authorization", "Bearer nonsense"}, 401, "false"},
		{[]string{"Authorization", "Basic customer-token"}, 401, "false"},
		{[]string{"Authorization", "customer-token, customer-token"}, 401, "false"},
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
	if calls := fake.seen(); len(calls) != 3 {
		t.Errorf("the cluster was asked: %v", calls)
	}
}

func TestIdentity(t *testing.T) {
	for token, want := range map[string]string{
		"":               `{"authentication":"token"}`,
		"customer-token": `{"authentication":"token","user":"MTLC0001","role":"customer","expires":"2026-05-10T09:30:00.1259-04:00"}`,
		"operator-token": `{"authentication":"token","name":"alice","role":"operator","expires":"2026-05-10T09:30:00.1259-04:00","faults":true}`,
		"nonsense":       `"code":"unauthenticated"`,
	} {
		c := validCalls["getIdentity"]
		if token != "" {
			c = c.bearing(token)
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
		known := time.Now().Add(time.Hour)
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Verify = func(token string) (access.Identity, error) {
				if time.Now().Before(known) {
					return tokens[token], &dems.Error{Code: dems.Unavailable}
				}
				return tokens[token], nil
			}
		})
		for name, want := range map[string][2]int{
			"bookEvent": {503, 403}, "getRegistry": {503, 200}, "getCluster": {503, 200}, "replaceNode": {503, 202},
			"metrics": {503, 200}, "getIncidents": {503, 503}, "getCityLog": {503, 503}, "saveSnapshot": {503, 503},
		} {
			for i, token := range []string{"customer-token", "operator-token"} {
				if response, body := send(t, h, validCalls[name].bearing(token)); response.StatusCode != want[i] {
					t.Errorf("%s with %s: %d %s, want %d", name, token, response.StatusCode, body, want[i])
				}
			}
		}
		known = time.Now().Add(startTimeout / 2) // a request that arrives shortly before that time waits for it
		if response, _ := send(t, h, validCalls["bookEvent"].bearing("customer-token")); response.StatusCode != http.StatusCreated {
			t.Errorf("a request to a front end that has just started gets %d", response.StatusCode)
		}
	})
}

func TestManagersReadTheLogOfTheirCityOnly(t *testing.T) {
	h := newRESTTest(new(restFake), withTokens)
	for token, want := range map[string]int{"manager-token": 403, "auditor-token": 200} {
		c := call{method: "GET", target: "/v1/logs/MTL"}.bearing(token)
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
			send(t, h, validCalls[name].bearing("customer-token"))
			send(t, h, validCalls[name].bearing("secret-token"))
		}
		if !slices.Equal(carried, slices.Repeat([]string{"customer-token"}, 3)) {
			t.Errorf("the calls carry %q", carried)
		}
		synctest.Wait() // for the audit trail
		if text := log.String(); strings.Contains(text, "-token") || !strings.Contains(text, "by=MTLC0001") || !strings.Contains(text, "panic") {
			t.Errorf("logged: %s", text)
		}
	})
}

// TestKeysNotFetched shows that a request does not wait for a fetch that will not happen.
func TestKeysNotFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.Verify = func(string) (access.Identity, error) { return access.Identity{}, access.ErrKeysNotFetched }
		})

		start := time.Now()
		response, _ := send(t, h, validCalls["bookEvent"].bearing("token"))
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
	request := validCalls["bookEvent"].bearing("customer-token").with(func(c *call) { c.user = "MTLC0001\xa0" })
	response, body := send(t, newRESTTest(new(restFake), withTokens), request)
	if response.StatusCode != http.StatusCreated {
		t.Errorf("status %d: %s", response.StatusCode, body)
	}
}
