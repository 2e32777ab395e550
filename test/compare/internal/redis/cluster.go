// Package redis takes the orders of a rush in Redis: a primary and two replicas on this machine, each of which syncs
// every write. An order waits for either replica.
//
// A Cluster owns its servers and their folder, and Stop ends and removes them. The package never touches another
// installation's servers or data.
package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"dems/test/internal/launch"
)

const (
	program      = "redis-server"
	replicas     = 2
	startTimeout = time.Minute
	pollInterval = 50 * time.Millisecond
)

// configuration is that of all three servers. No snapshot and no rewrite of the log falls into a measurement.
const configuration = `
bind 127.0.0.1
appendonly yes
appendfsync always
save ""
auto-aof-rewrite-percentage 0
repl-diskless-sync-delay 0
logfile log
`

// Cluster is three servers.
type Cluster struct {
	dir, password string
	port          int               // of the primary
	servers       []*launch.Process // the primary first
}

// CheckInstalled fails if Redis is missing.
func CheckInstalled() error {
	if _, err := exec.LookPath(program); err != nil {
		return errors.New("the server of Redis is missing; install Debian's redis-server, or put redis-server on the PATH")
	}
	return nil
}

// Start makes a cluster in a new folder below parent.
func Start(ctx context.Context, parent string) (*Cluster, error) {
	if err := CheckInstalled(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "dems-compare-redis-")
	if err != nil {
		return nil, err
	}

	c := &Cluster{dir: dir, password: rand.Text()}
	for err == nil && len(c.servers) <= replicas {
		if err = c.startServer(); err == nil {
			err = c.awaitReplicas(ctx, len(c.servers)-1)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start Redis in %s: %w", parent, err), c.Stop())
	}
	return c, nil
}

// startServer starts the primary, or one more replica.
func (c *Cluster) startServer() error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	port := listener.Addr().(*net.TCPAddr).Port
	dir := filepath.Join(c.dir, fmt.Sprint(len(c.servers)))
	if err := errors.Join(listener.Close(), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}

	settings := configuration + fmt.Sprintf("port %d\nrequirepass %s\nmasterauth %[2]s\n", port, c.password)
	if len(c.servers) == 0 {
		c.port = port
	} else {
		settings += fmt.Sprintf("replicaof 127.0.0.1 %d\n", c.port)
	}

	command := exec.Command(program, "-")
	command.Dir, command.Stdin = dir, strings.NewReader(settings)
	server, err := launch.Start(command)
	if err != nil {
		return err
	}
	c.servers = append(c.servers, server)
	return nil
}

// awaitReplicas waits until so many replicas confirm a write.
func (c *Cluster) awaitReplicas(ctx context.Context, count int) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	for {
		err := c.write(ctx, count)
		if err == nil {
			return nil
		}

		select {
		case <-ctx.Done():
			log, _ := os.ReadFile(filepath.Join(c.servers[count].Command.Dir, "log")) // there may be none
			return fmt.Errorf("%w: %w\n%s", ctx.Err(), err, log)
		case <-time.After(pollInterval):
		}
	}
}

func (c *Cluster) write(ctx context.Context, replicas int) error {
	// The client would log each connection that is refused.
	address := fmt.Sprint("127.0.0.1:", c.port)
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()

	client := goredis.NewClient(&goredis.Options{Addr: address, Password: c.password, PoolSize: 1})
	defer client.Close()
	if err := client.Incr(ctx, "started").Err(); err != nil {
		return err
	}
	confirmed, err := client.Wait(ctx, replicas, time.Second).Result()
	if err == nil && int(confirmed) < replicas {
		err = fmt.Errorf("%d of %d replicas confirm a write", confirmed, replicas)
	}
	return err
}

// Address returns what Open needs to reach the primary. It has the password.
func (c *Cluster) Address() string {
	return fmt.Sprintf("redis://:%s@127.0.0.1:%d", c.password, c.port)
}

// Processes returns the process IDs of the servers.
func (c *Cluster) Processes() (pids []int) {
	for _, server := range c.servers {
		pids = append(pids, server.Command.Process.Pid)
	}
	return pids
}

// Stop kills the servers, waits for them, and removes their folder.
func (c *Cluster) Stop() error {
	for _, server := range c.servers {
		server.Kill()
	}
	return os.RemoveAll(c.dir)
}
