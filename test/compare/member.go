package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"golang.org/x/sync/errgroup"

	"dems/test/internal/launch"
)

// memberCommand is the first argument of a process that is an etcd member.
const memberCommand = "member"

const (
	members      = 3
	startTimeout = 30 * time.Second
	stopTimeout  = 10 * time.Second
)

// runMember is one etcd member. It prints a line when it is ready and runs until ctx ends.
func runMember(ctx context.Context, args []string, stdout io.Writer) error {
	var name, dir, client, peer, advertised, cluster string
	flags := flag.NewFlagSet(memberCommand, flag.ContinueOnError)
	flags.StringVar(&name, "name", "", "")
	flags.StringVar(&dir, "dir", "", "")
	flags.StringVar(&client, "client", "", "")
	flags.StringVar(&peer, "peer", "", "")
	flags.StringVar(&advertised, "advertised", "", "")
	flags.StringVar(&cluster, "cluster", "", "")
	if err := flags.Parse(args); err != nil {
		return err
	}
	config := embed.NewConfig() // fsync is on unless UnsafeNoFsync is set
	config.Name = name
	config.Dir = dir
	config.InitialCluster = cluster
	clientURL, peerURL := url.URL{Scheme: "http", Host: client}, url.URL{Scheme: "http", Host: peer}
	config.ListenClientUrls, config.AdvertiseClientUrls = []url.URL{clientURL}, []url.URL{clientURL}
	config.ListenPeerUrls, config.AdvertisePeerUrls = []url.URL{peerURL}, []url.URL{{Scheme: "http", Host: advertised}}
	config.LogLevel, config.LogOutputs = "warn", []string{filepath.Join(filepath.Dir(dir), name+".log")}
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		return err
	}
	defer etcd.Close()
	select {
	case <-etcd.Server.ReadyNotify():
	case err := <-etcd.Err():
		return err
	case <-time.After(startTimeout):
		return errors.New("not ready in time")
	}
	fmt.Fprintln(stdout, "ready:", client)
	select {
	case <-ctx.Done():
	case err := <-etcd.Err():
		return err
	}
	return nil
}

// member is a process that is an etcd member.
type member struct {
	name, client, peer string
	advertised         string // where the other members call it: peer, or a proxy
	dir, peers         string
	process            *launch.Process
}

// cluster is three members.
type cluster struct {
	members []*member
	proxies []*proxy
}

// startCluster starts the members and waits until every one is ready. A delay is that of each way between two.
func startCluster(ctx context.Context, dir string, delay time.Duration, stderr io.Writer) (*cluster, error) {
	addresses, err := freeAddresses(3 * members)
	if err != nil {
		return nil, err
	}
	c := &cluster{}
	var peers []string
	for i := range members {
		name := fmt.Sprintf("m%d", i+1)
		m := &member{name: name, client: addresses[3*i], peer: addresses[3*i+1], dir: filepath.Join(dir, name)}
		m.advertised = m.peer
		if delay > 0 {
			m.advertised = addresses[3*i+2]
			listener, err := net.Listen("tcp", m.advertised)
			if err != nil {
				return nil, errors.Join(err, c.stop())
			}
			c.proxies = append(c.proxies, startProxy(listener, m.peer, delay))
		}

		c.members = append(c.members, m)
		peers = append(peers, m.name+"=http://"+m.advertised)
	}

	var starting errgroup.Group // no member is ready alone
	for _, m := range c.members {
		m.peers = strings.Join(peers, ",")
		starting.Go(func() error { return m.start(ctx, stderr) })
	}
	if err := starting.Wait(); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

// start starts a member with the data that it has, and waits until it is ready.
func (m *member) start(ctx context.Context, stderr io.Writer) error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}

	command := exec.Command(executable, memberCommand,
		"-name", m.name, "-dir", m.dir, "-client", m.client, "-peer", m.peer, "-advertised", m.advertised,
		"-cluster", m.peers)
	command.Stderr = stderr
	m.process, _, err = launch.Ready(ctx, command)
	return err
}

// stop ends every member that was started, and waits for it.
func (c *cluster) stop() error {
	var stopping errgroup.Group
	for _, m := range c.members {
		if m.process != nil {
			stopping.Go(m.process.Stop)
		}
	}
	failed := stopping.Wait()
	for _, p := range c.proxies {
		p.stop()
	}
	return failed
}

// leader returns the member that leads, where all members answer and agree; otherwise nil.
func (c *cluster) leader(ctx context.Context, client *clientv3.Client) *member {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var leader *member
	agreed := uint64(0)
	for _, m := range c.members {
		status, err := client.Status(ctx, m.client)
		if err != nil || status.Leader == 0 || agreed != 0 && status.Leader != agreed {
			return nil
		}

		agreed = status.Leader
		if status.Header.MemberId == status.Leader {
			leader = m
		}
	}
	return leader
}

// awaitLeader waits until all members agree on a leader.
func (c *cluster) awaitLeader(ctx context.Context) (leader *member, err error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: c.endpoints(), DialTimeout: startTimeout})
	if err != nil {
		return nil, err
	}
	defer client.Close()

	err = poll(ctx, "a leader", func() bool {
		leader = c.leader(ctx, client)
		return leader != nil
	})
	return leader, err
}

func (c *cluster) endpoints() []string {
	var endpoints []string
	for _, m := range c.members {
		endpoints = append(endpoints, m.client)
	}
	return endpoints
}

// freeAddresses returns loopback addresses with ports that were free a moment ago.
func freeAddresses(count int) ([]string, error) {
	var addresses []string
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close() // after the loop: every port is a different one
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}
