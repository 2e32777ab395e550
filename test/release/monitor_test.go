//go:build linux

package release

import (
	"net"
	"net/http"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/transport"
)

// expectMonitorUnknown shows that no server of the release takes a monitor for an auditor, while the newer front end
// serves it. The auditor's token shows that each question would otherwise be answered.
func (c *rollingUpgrade) expectMonitorUnknown() {
	t := c.T
	signer, err := access.LoadSigner(c.TokenKey())
	harness.MustSucceed(t, err)
	credentials, err := transport.LoadCredentials(c.PKI(), transport.RoleFrontEnd, "fe2")
	harness.MustSucceed(t, err)
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	endpoint, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket})
	harness.MustSucceed(t, err)
	defer endpoint.Close()
	node := endpoint.Replica(c.Addresses["n1"])
	defer node.Close()

	refusal, kindOfRefusal := http.StatusUnauthorized, cluster.Unauthenticated
	if c.from.Level >= 7 { // these releases know the role
		refusal, kindOfRefusal = http.StatusForbidden, cluster.BadRequest
	}
	for role, want := range map[access.Role][3]int{access.Auditor: {200, 200, 200}, access.Monitor: {refusal, 403, 200}} {
		token, err := signer.Sign(access.Identity{Role: role, Name: "watch"}, time.Hour)
		harness.MustSucceed(t, err)

		who := &harness.UserClient{Client: harness.NewClient(t), Token: token}
		for i, url := range []string{c.URL + "/v1/snapshot", c.newer.URL + "/v1/snapshot", c.newer.URL + "/v1/cluster"} {
			if got := who.Ask(t.Context(), http.MethodGet, url, ""); got != want[i] {
				t.Errorf("the %s gets %d for %s, want %d", role, got, url, want[i])
			}
		}

		err = node.Backup(access.WithBearer(t.Context(), token), 0, func(cluster.BackupPart) error { return nil })
		if isRefused := cluster.KindOf(err) == kindOfRefusal; isRefused != (role == access.Monitor) {
			t.Errorf("the %s asks a node for a backup: %v", role, err)
		}
	}
}
