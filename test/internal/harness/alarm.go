//go:build linux

package harness

import (
	"context"
	"net/http"
	"sync"
	"time"

	"dems/internal/wait"
)

// alarmInterval is how often ExpectNoAlarm polls. A raised alarm lasts for a minute, so none is missed.
const alarmInterval = 500 * time.Millisecond

// ExpectNoAlarm polls /healthz/all, as an uptime service does, and fails the test unless every response is 200. The
// front end may restart meanwhile, but it has to respond to the last poll, which the first call of stop sends.
func (c *Cluster) ExpectNoAlarm() (stop func()) {
	poll := func() (isRaised bool, err error) {
		status, _, err := c.Get("/healthz/all")
		if err != nil || status == http.StatusOK {
			return false, err
		}
		_, problems, _ := c.Get("/v1/cluster")
		c.T.Errorf("a false alarm: /healthz/all returns %d, and the status is %s", status, problems)
		return true, nil
	}

	ctx, cancel := context.WithCancel(context.Background())
	var polling sync.WaitGroup
	polling.Go(func() {
		for wait.For(ctx, alarmInterval) {
			if isRaised, _ := poll(); isRaised {
				return
			}
		}
	})

	return sync.OnceFunc(func() {
		cancel()
		polling.Wait()
		if _, err := poll(); err != nil {
			c.T.Errorf("/healthz/all does not respond: %v", err)
		}
	})
}
