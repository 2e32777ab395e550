package client

import (
	"context"
	"net/http"
	"time"

	"dems/internal/network/machines"
)

const (
	// checkAfter is how long a request can go without a response before the client checks the health of the server that
	// it went to. An endpoint's host name can resolve to several servers.
	checkAfter = time.Second
	// checkQuietAfter replaces checkAfter for requests that are expected to wait, such as long polls.
	checkQuietAfter = 10 * time.Second
)

// namesOf returns a tracker for the servers behind each endpoint's host name. It omits endpoints that are reached
// through a proxy, where the client cannot choose the server.
func namesOf(endpoints []string, config Config) map[string]*machines.Name {
	names := map[string]*machines.Name{}
	for _, endpoint := range endpoints {
		request, err := http.NewRequest(http.MethodGet, endpoint, nil)
		if err == nil && machines.ProxyOf(config.RoundTripper, request) == "" {
			names[endpoint] = machines.NewName(endpoint, config.RootCAs)
		}
	}
	return names
}

// onMachine calls attempt, and reports its outcome to the tracker of endpoint's servers. If attempt takes longer than
// patience, the servers are checked. It fails early if the client then switches to another server of the same host
// name.
func (c *Client) onMachine(
	ctx context.Context, endpoint string, patience time.Duration, attempt func(context.Context) *failure,
) *failure {
	ctx, end := c.names[endpoint].Watch(ctx, patience)
	defer end(machines.Answered) // stops the checks even if the caller's code panics in attempt
	failed := attempt(ctx)

	switch {
	case failed == nil || failed.again != later || failed.err.Status == http.StatusTooManyRequests:
	case failed.refused:
		// If the host name has another server to try, Config.FailFast must not give up yet.
		failed.refused = !end(machines.Unconnected)
	default:
		end(machines.Failed)
	}
	return failed
}
