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

// expectMonitorGetsNoBackup checks that no server gives a backup to a monitor's token. The new front end does show a
// monitor the cluster status. An auditor's token is the control: it gets everything.
func (c *rollingUpgrade) expectMonitorGetsNoBackup() {
	t := c.T
	signer, err := access.LoadSigner(c.TokenKey())
	harness.MustSucceed(t, err)

	// Connect to an old node as a front end does, to check that the node enforces the role itself.
	credentials, err := transport.LoadCredentials(c.PKI(), transport.RoleFrontEnd, "fe2")
	harness.MustSucceed(t, err)
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	endpoint, err := transport.Listen(transport.Config{Credentials: credentials, PacketConn: socket})
	harness.MustSucceed(t, err)
	defer endpoint.Close()
	node := endpoint.Replica(c.Addresses["n1"])
	defer node.Close()

	requests := []struct {
		url            string
		wantForMonitor int
	}{
		{c.URL + "/v1/snapshot", http.StatusForbidden},
		{c.newer.URL + "/v1/snapshot", http.StatusForbidden},
		{c.newer.URL + "/v1/cluster", http.StatusOK},
	}
	for _, role := range []access.Role{access.Auditor, access.Monitor} {
		token, err := signer.Sign(access.Identity{Role: role, Name: "watch"}, time.Hour)
		harness.MustSucceed(t, err)

		who := &harness.UserClient{Client: harness.NewClient(t), Token: token}
		for _, request := range requests {
			want := http.StatusOK
			if role == access.Monitor {
				want = request.wantForMonitor
			}
			if got := who.Ask(t.Context(), http.MethodGet, request.url, ""); got != want {
				t.Errorf("the %s gets %d for %s, want %d", role, got, request.url, want)
			}
		}

		err = node.Backup(access.WithBearer(t.Context(), token), 0, func(cluster.BackupPart) error { return nil })
		if isRefused := cluster.KindOf(err) == cluster.BadRequest; isRefused != (role == access.Monitor) {
			t.Errorf("the %s asks a node for a backup: %v", role, err)
		}
	}
}
