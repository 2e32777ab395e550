package rest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// Nobody requests the alarm during the first minutes, as happens with an uptime monitor that polls rarely.
func TestDeadServerRaisesTheAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dead := cluster.NodeView{ID: "n2", Problems: cluster.NewProblems(cluster.Problemf(cluster.Unreachable, "secret"))}
		fake := &restFake{status: cluster.Status{Nodes: []cluster.NodeView{
			{ID: "n1", State: cluster.Healthy}, dead, {ID: "n3", State: cluster.Healthy},
		}}}
		h := newRESTTest(fake, withTokens)
		go h.Watch(t.Context())

		time.Sleep(5*time.Minute - time.Second) // a server may be down for five minutes, so that it can reboot
		synctest.Wait()                         // Watch also checks the outbox at this instant
		asked := len(fake.calledMethods())
		for range 100 {
			expectStatus(t, h, validCalls["allHealthy"], 200)
		}
		if more := len(fake.calledMethods()) - asked; more != 1 {
			t.Errorf("100 polls have asked the nodes %d times: %v", more, fake.calledMethods()[asked:])
		}

		// The five minutes began at Watch's first check, after watchInterval. They are now just over. The route needs
		// no token, so it must not reveal the problem's text ("secret").
		time.Sleep(watchInterval + 3*time.Second)
		if response, body := send(t, h, validCalls["allHealthy"]); response.StatusCode != 503 || body != "trouble" {
			t.Errorf("%d %s", response.StatusCode, body)
		}
		if _, metrics := send(t, h, validCalls["metrics"].withBearer("monitor-token")); !strings.Contains(metrics, "\ndems_frontend_alarm 1\n") {
			t.Error("Prometheus does not learn of the alarm")
		}
	})
}
