package rest

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
)

// auditOfGuests returns the audit trail of requests to a front end behind a proxy.
func auditOfGuests(t *testing.T, requests func(h *Handler)) (trail string) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), withTokens, func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.Guests = fakeAccounts{}
			c.SharedAddress = true
			c.Verify = func(token string) (access.Identity, error) {
				account := tokens["customer-token"]
				account.Account = "binding"
				switch token {
				case "account-token":
					account.Mailbox = "mailbox"
					return account, nil
				case "erased-token":
					return account, &dems.Error{Code: dems.Unauthenticated}
				}
				return verify(token)
			}
		})
		requests(h)
		time.Sleep(summaryDelay)
		synctest.Wait()
		trail = log.String()
	})
	return trail
}

func from(c call, client string) call {
	c.headers = append([]string{"X-Forwarded-For", client}, c.headers...)
	return c
}

func TestGuestsBeyondARateLeaveOnlyASummary(t *testing.T) {
	wrongLink := call{method: "POST", target: accountTokensPath, body: `{"link":"wrong"}`}
	const count = 1100
	for name, c := range map[string]struct {
		request   call
		networks  int
		wantLines int
	}{
		"wrong links":               {wrongLink, 1, failureLines},
		"wrong links from anywhere": {wrongLink, count, 10 * failureLines},
		"one right code":            {validCalls["createAccountToken"], count, mailboxLines},
		"an erased account":         {validCalls["bookEvent"].withBearer("erased-token"), 1, failureLines},
		"a route for operators":     {validCalls["getCluster"].withBearer("account-token"), count, mailboxLines},
		"not an account":            {validCalls["getCluster"].withBearer("customer-token"), 1, count},
	} {
		trail := auditOfGuests(t, func(h *Handler) {
			for n := range count {
				send(t, h, from(c.request, fmt.Sprintf("10.0.%d.%d", n%c.networks/256, n%c.networks%256)))
			}
			send(t, h, from(wrongLink, "198.51.100.7"))
		})

		wantOwnLine := c.wantLines < 10*failureLines || c.wantLines == count // unless the limit for all networks is reached
		if strings.Contains(trail, "client=198.51.100.7") != wantOwnLine {
			t.Errorf("%s: another network's request has its own line: %t", name, !wantOwnLine)
		}
		lines := strings.Count(trail, "client=10.")
		if hasSummary := strings.Count(trail, "msg=audit omitted=") == 1; lines != c.wantLines || hasSummary != (lines < count) {
			t.Errorf("%s: got %d lines (and a summary: %t), want %d", name, lines, hasSummary, c.wantLines)
		}
	}
}

func TestAuditTrailTrustsOnlyAProxyWithTheClient(t *testing.T) {
	request := from(validCalls["endFaults"], "203.0.113.1, 2001:db8::1%forged")
	for isBehindProxy, want := range map[bool]int{true: 1, false: 0} {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.SharedAddress = isBehindProxy
		})
		send(t, h, request)
		h.Flush()
		if line := log.String(); strings.Count(line, " client=2001:db8::1 ") != want || !strings.Contains(line, "address=192.0.2.1:1234") {
			t.Errorf("behind a proxy: %t; the line is %q", isBehindProxy, line)
		}
	}
}
