package client

import (
	"context"
	"net/http"
	"time"

	"dems/internal/network/machines"
	"dems/internal/network/proxy"
)

const (
	// checkAfter is how long a request waits before the client checks the machine behind an endpoint's name.
	checkAfter = time.Second
	// checkQuietAfter replaces it where the front end may have nothing to say.
	checkQuietAfter = 10 * time.Second
)

// namesOf returns the machines of each endpoint that the client's own transport reaches without a proxy.
func namesOf(endpoints []string, config Config) map[string]*machines.Name {
	names := map[string]*machines.Name{}
	for _, endpoint := range endpoints {
		request, err := http.NewRequest(http.MethodGet, endpoint, nil)
		if err == nil && proxy.Of(config.RoundTripper, request) == "" {
			names[endpoint] = machines.NewName(endpoint, config.RootCAs)
		}
	}
	return names
}

// onMachine makes an attempt, which ends early if the client leaves its machine for another one of the same name.
func (c *Client) onMachine(
	ctx context.Context, endpoint string, patience time.Duration, attempt func(context.Context) *failure,
) *failure {
	ctx, end := c.names[endpoint].Watch(ctx, patience)
	defer end(machines.Answered) // a caller's loop over a stream may panic
	failed := attempt(ctx)

	switch {
	case failed == nil || failed.again != later || failed.err.Status == http.StatusTooManyRequests:
	case failed.refused:
		failed.refused = !end(machines.Unconnected)
	default:
		end(machines.Failed)
	}
	return failed
}
