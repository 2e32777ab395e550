package rest

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
)

// testProxy has the address from which httptest's requests come.
var testProxy = []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}

// auditOfGuests returns the audit trail of requests to a front end behind a proxy.
func auditOfGuests(t *testing.T, requests func(h *Handler)) (trail string) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), withTokens, func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.Guests = fakeAccounts{}
			c.TrustedProxies = testProxy
			c.Verify = func(token string) (access.Identity, error) {
				account := tokens["customer-token"]
				account.Account = "binding"
				switch token {
				case "account-token":
					account.Mailbox = "mailbox"
					return account, nil
				case "expired-token":
					return tokens["manager-token"], &dems.Error{Code: dems.Unauthenticated}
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

// summaries returns the counts of the summaries in trail by network. The one for the rest has the network "".
func summaries(trail string) (counts map[string]int, total int) {
	counts = map[string]int{}
	for _, line := range regexp.MustCompile(`msg=audit omitted=(\d+)(?: network=(\S+))?`).FindAllStringSubmatch(trail, -1) {
		count, _ := strconv.Atoi(line[1])
		counts[line[2]] += count
		total += count
	}
	return counts, total
}

func TestStrangersBeyondARateLeaveOnlyASummary(t *testing.T) {
	wrongLink := call{method: "POST", target: accountTokensPath, body: `{"link":"wrong"}`}
	fromForeignPage := validCalls["revoke"].with(func(c *call) { c.headers = []string{"Sec-Fetch-Site", "cross-site"} })
	const count = 1100
	for name, c := range map[string]struct {
		request   call
		networks  int
		wantLines int
	}{
		"wrong links":                 {wrongLink, 1, failureLines},
		"wrong links from anywhere":   {wrongLink, count, 10 * failureLines},
		"forged tokens":               {validCalls["bookEvent"].withBearer("forged"), 1, failureLines},
		"forged tokens from anywhere": {validCalls["bookEvent"].withBearer("forged"), count, 10 * failureLines},
		"no token":                    {validCalls["revoke"], 1, failureLines},
		"a foreign page":              {fromForeignPage, 1, failureLines},
		"an expired token":            {validCalls["bookEvent"].withBearer("expired-token"), count, failureLines},
		"one right code":              {validCalls["createAccountToken"], count, customerLines},
		"an erased account":           {validCalls["bookEvent"].withBearer("erased-token"), 1, failureLines},
		"a route for operators":       {validCalls["getCluster"].withBearer("account-token"), count, customerLines},
		"a shop's customer":           {validCalls["getCluster"].withBearer("customer-token"), count, customerLines},
		"a manager":                   {validCalls["revoke"].withBearer("manager-token"), 1, count},
	} {
		trail := auditOfGuests(t, func(h *Handler) {
			for n := range count {
				send(t, h, from(c.request, fmt.Sprintf("10.0.%d.%d", n%c.networks/256, n%c.networks%256)))
			}
			send(t, h, from(wrongLink, "198.51.100.7"))
		})

		wantOwnLine := c.wantLines != 10*failureLines // unless the limit for all networks is reached
		if strings.Contains(trail, "client=198.51.100.7") != wantOwnLine {
			t.Errorf("%s: another network's request has its own line: %t", name, !wantOwnLine)
		}
		_, omitted := summaries(trail)
		if lines := strings.Count(trail, "client=10."); lines != c.wantLines || strings.Count(trail, "client=")+omitted != count+1 {
			t.Errorf("%s: got %d lines and %d omissions, want %d lines of %d requests", name, lines, omitted, c.wantLines, count)
		}
	}
}

func TestFloodOfForgedTokensIsSummarisedByNetworkInBulk(t *testing.T) {
	forged := validCalls["bookEvent"].withBearer("forged")
	const scattered = 10*failureLines + countedNetworks // they use up all lines, and then all counters
	trail := auditOfGuests(t, func(h *Handler) {
		for n := range failureLines + 50 {
			send(t, h, from(forged, "203.0.113.9"))
			send(t, h, from(forged, fmt.Sprintf("2001:db8::%x", n)))
		}
		for n := range scattered {
			send(t, h, from(forged, fmt.Sprintf("10.0.%d.%d", n/256, n%256)))
		}
		if counted := len(h.audit.omitted); counted > countedNetworks+1 { // one is for the rest
			t.Errorf("%d networks are kept in memory", counted)
		}
		send(t, h, validCalls["bookEvent"].withBearer("expired-token"))
		send(t, h, validCalls["revoke"].withBearer("operator-token"))
	})

	counts, omitted := summaries(trail)
	if counts["203.0.113.9/32"] != 50 || counts["2001:db8::/64"] != 50 || len(counts) != summaryLines+1 {
		t.Errorf("want 50 omissions for each of two networks among %d summaries, got %v", summaryLines+1, counts)
	}
	if want := 2*(failureLines+50) + scattered - 10*failureLines; omitted != want {
		t.Errorf("the summaries count %d requests, want %d", omitted, want)
	}
	if !strings.Contains(trail, "who=TORM2345") || !strings.Contains(trail, "who=operator/alice") {
		t.Error("the flood has pushed out the line of an expired token or of an operator")
	}
}

func TestAuditTrailTrustsOnlyAProxyWithTheClient(t *testing.T) {
	request := from(validCalls["endFaults"], "203.0.113.1, 2001:db8::1%forged")
	for isBehindProxy, want := range map[bool]int{true: 1, false: 0} {
		var log bytes.Buffer
		h := newRESTTest(new(restFake), func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			if isBehindProxy {
				c.TrustedProxies = testProxy
			}
		})
		send(t, h, request)
		h.Flush()
		if line := log.String(); strings.Count(line, " client=2001:db8::1 ") != want || !strings.Contains(line, "address=192.0.2.1:1234") {
			t.Errorf("behind a proxy: %t; the line is %q", isBehindProxy, line)
		}
	}
}
