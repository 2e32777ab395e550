package rest

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/access"
)

// TestAuditTrail shows that refused credentials, changes of the cluster and exports are logged, and
// nothing else.
func TestAuditTrail(t *testing.T) {
	// The identities come from the table tokens, the address from httptest, and the sequence 812 from restFake. An
	// upgrade goes to cluster.MaxLevel.
	for _, test := range []struct {
		call, token string
		want        string // "": no line
	}{
		{"replaceNode", "operator-token", `who=operator/alice role=operator token=t1 address=192.0.2.1:1234 method=POST path=/v1/cluster/nodes/n2/replace status=202 code=ok`},
		{"upgradeCluster", "operator-token", `path=/v1/cluster/upgrade status=200 code=ok sequence=812 clusterLevel=11`},
		{"putNode", "operator-token", `nodes/n2 status=202 code=ok sequence=812 nodeAddress=n2.example:7000`},
		{"removeNode", "operator-token", `method=DELETE path=/v1/cluster/nodes/n2 status=202 code=ok sequence=812`},
		{"injectFault", "operator-token", ` node=n2 fault=slow `},
		{"putCity", "operator-token", `path=/v1/cities/TOR status=200 code=ok sequence=812 cityName="Old York"`},
		{"saveSnapshot", "auditor-token", `who=auditor/backup role=auditor token="" address=192.0.2.1:1234 method=GET path=/v1/snapshot status=200 code=ok sequence=812`},
		{"getCityLog", "manager-token", `who=TORM2345 role=manager`},
		{"revoke", "operator-token", `path=/v1/revocations status=200 code=ok sequence=812 subject=`},
		{"transferLeadership", "auditor-token", `who=auditor/backup role=auditor token="" address=192.0.2.1:1234 method=POST path=/v1/cluster/leader status=403 code=forbidden_role`},
		{"bookEvent", "old-token", `who=MTLC0001 role=customer token="" address=192.0.2.1:1234 method=POST path=/v1/customers/MTLC0001/bookings status=401`},
		{"bookEvent", "nonsense", `who="" role=nobody`},
		{"bookEvent", "customer-token", ""},
		{"getCluster", "operator-token", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			check := func(token string) (access.Identity, error) {
				if token == "old-token" { // expired, so its owner is known although it is rejected
					return tokens["customer-token"], &dems.Error{Code: dems.Unauthenticated}
				}
				identity, err := verify(token)
				if token == "operator-token" {
					identity.TokenID = "t1"
				}
				return identity, err
			}
			h := newRESTTest(new(restFake), withTokens, func(c *Config) {
				c.Logger, c.Verify = slog.New(slog.NewTextHandler(&log, nil)), check
			})
			send(t, h, validCalls[test.call].withBearer(test.token))
			h.Flush()
			wantLines := 1
			if test.want == "" {
				wantLines = 0
			}
			if text := log.String(); !strings.Contains(text, test.want) || strings.Count(text, "msg=audit") != wantLines ||
				strings.Contains(text, "-token") { // no token may be logged
				t.Errorf("%s with %s is logged as %q, want %q", test.call, test.token, text, test.want)
			}
		})
	}
}

// slowLog is a log that blocks until it is closed.
type slowLog chan struct{}

func (l slowLog) Write(data []byte) (int, error) {
	<-l
	return len(data), nil
}

// TestSlowLog shows that no request waits for the log, and that lost lines are counted.
func TestSlowLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(slowLog)
		h := newRESTTest(new(restFake), func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
		for i := range maxAuditLines + 8 {
			if response, _ := send(t, h, validCalls["endFaults"]); response.StatusCode != 200 {
				t.Fatal(response.StatusCode)
			}
			if i == 0 {
				synctest.Wait() // the first line is being written
			}
		}
		// One line is being written, maxAuditLines are queued, and the other 7 are lost.
		if _, body := send(t, h, validCalls["metrics"]); !strings.Contains(body, "dems_frontend_audit_lost_total 7\n") {
			t.Error("lost lines are not counted")
		}
		h.Flush() // times out, because the log is blocked
		close(log)
		synctest.Wait()
	})
}
