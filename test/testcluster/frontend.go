package testcluster

import (
	"context"
	"errors"
	"net/http/httptest"
	"sync"

	"dems/frontend"
	"dems/frontend/rest"
	"dems/transport"
)

// Core starts the core of a front end, fe1 or fe2, over the nodes. It is stopped when the test
// ends, before the nodes are.
func (c *Cluster) Core(id string) *frontend.Core {
	c.t.Helper()
	endpoint := c.front
	if id != "fe1" {
		endpoint = c.Endpoint(transport.RoleFrontEnd, id)
	}
	var addresses []string
	for _, id := range c.IDs() {
		addresses = append(addresses, c.Address(id))
	}
	core, err := frontend.NewCore(frontend.Config{
		ID: id, Address: "http://" + id, Version: "test", Nodes: addresses, Logger: c.logger(id),
		Dial:     func(address string) frontend.NodeClient { return endpoint.Replica(address) },
		Bulletin: c.config.Bulletin, BackupStamp: c.BackupStamp(id),
	})
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { core.Run(ctx) })
	c.cores[id] = sync.OnceFunc(func() {
		stop()
		running.Wait()
		if endpoint != c.front {
			_ = endpoint.Close() // always nil
		}
	})
	c.t.Cleanup(c.cores[id])
	return core
}

// StopCore stops a front end.
func (c *Cluster) StopCore(id string) { c.cores[id]() }

// RestartCore stops a front end and starts it again over the present nodes.
func (c *Cluster) RestartCore(id string) *frontend.Core {
	c.t.Helper()
	c.StopCore(id)
	return c.Core(id)
}

// FrontEnd starts the front end fe1 with its REST interface and waits until it answers. It is
// stopped when the test ends.
func (c *Cluster) FrontEnd() *httptest.Server {
	c.t.Helper()
	core := c.Core("fe1")
	server := httptest.NewServer(rest.NewHandler(core, rest.Config{}))
	c.t.Cleanup(server.Close)
	c.Eventually("the front end answers", func(ctx context.Context) error {
		var problems []error
		for _, check := range core.Checks(ctx) {
			problems = append(problems, check.Err)
		}
		return errors.Join(problems...)
	})
	return server
}
