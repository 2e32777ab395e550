package transport

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/test/faultnet"
)

// host is a simulated socket that can open additional ports, and counts how many of them are open.
type host struct {
	labSocket
	lab          *lab
	opened, open atomic.Int32
}

type labSocket interface {
	net.PacketConn
	addressResolver
	SetReadBuffer(int) error
	SetWriteBuffer(int) error
}

type port struct {
	labSocket
	of *host
}

func (p port) Close() error {
	p.of.open.Add(-1)
	return p.labSocket.Close()
}

func (l *lab) host(name string) *host { return &host{labSocket: l.socket(name).(labSocket), lab: l} }

func (h *host) OpenPort() (net.PacketConn, error) {
	socket, err := h.lab.network.Listen(fmt.Sprint(h.LocalAddr(), ":", h.opened.Add(1)))
	if err != nil {
		return nil, err
	}
	h.open.Add(1)
	return port{socket.(labSocket), h}, nil
}

// startOn opens an endpoint on a host with some address.
func (l *lab) startOn(address, name string, config Config) (*Endpoint, *host) {
	h := l.host(address)
	config.PacketConn, config.Credentials = h, credentials(l.t, l.pki, name)
	config.DialTimeout, config.IdleTimeout, config.Resolve = 2*time.Second, 2*time.Second, byName
	endpoint := start(l.t, name, config)
	endpoint.Serve(answersAs(name))
	return endpoint, h
}

func answersAs(name string) *stub {
	return &stub{status: func(context.Context) (cluster.NodeStatus, error) {
		return cluster.NodeStatus{ID: cluster.NodeID(name)}, nil
	}}
}

// reaches calls replica ten times a second, and reports whether n1 responds before the time within has passed.
func reaches(t *testing.T, replica *Replica, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		status, err := replica.Status(ctx)
		if err == nil && status.ID == "n1" {
			return true
		}
		if err == nil {
			replica.Redial()
		}
	}
	return false
}

func TestNodeComesBackBehindAnOldTranslation(t *testing.T) {
	for _, name := range []string{"n2", "fe1"} {
		for _, heir := range []string{"nobody", "n3"} {
			t.Run(name+", old address goes to "+heir, func(t *testing.T) {
				inLab(t, func(t *testing.T, lab *lab) {
					old, _ := lab.startOn("old", "n1", Config{})
					outside := lab.host("n1")
					published := faultnet.Publish(outside, outside.OpenPort, old.Addr())
					defer published.Close()
					caller, callerHost := lab.startOn(name, name, Config{})
					replica := caller.Peer("n1")
					if name == "fe1" {
						replica = caller.Replica("n1")
					}
					if !reaches(t, replica, time.Second) || callerHost.opened.Load() != 0 {
						t.Fatal("the first connection was not made from the server's own port")
					}

					old.abort()
					if heir != "nobody" {
						lab.startOn("old", heir, Config{})
					}
					again, _ := lab.startOn("new", "n1", Config{})
					published.Move(again.Addr())
					if !reaches(t, replica, 6*time.Second) {
						t.Fatal("the node has not come back")
					}

					time.Sleep(time.Minute)
					if !reaches(t, replica, time.Millisecond) || callerHost.open.Load() != 1 {
						t.Errorf("the detour has not lasted, or is not alone: %d ports", callerHost.open.Load())
					}
					replica.Close()
					synctest.Wait()
					if open := callerHost.open.Load(); open != 0 {
						t.Errorf("%d ports are left open", open)
					}
				})
			})
		}
	}
}

// Whenever a node comes back, its peers reach it from their own ports if they can.
func TestNoDetourIsKeptWithoutNeed(t *testing.T) {
	for down := 2 * time.Second; down < 4*time.Second; down += 190 * time.Millisecond {
		inLab(t, func(t *testing.T, lab *lab) {
			n2, n2Host := lab.startOn("n2", "n2", Config{})
			replica := n2.Peer("n1")
			reaches(t, replica, down)

			n1, _ := lab.startOn("n1", "n1", Config{})
			isReached := reaches(t, replica, 500*time.Millisecond)
			replica.Redial() // a false alarm: this is the right server
			time.Sleep(3 * time.Second)
			if from := n1.CallingNodes()["n2"]; !isReached || from != "n2" || n2Host.open.Load() != 0 {
				t.Errorf("after %v: reached: %v, from %s, with %d more ports", down, isReached, from, n2Host.open.Load())
			}
		})
	}
}

func TestNoDetourEvadesAPartition(t *testing.T) {
	for _, cutAt := range []string{"caller", "called", "called, with a detour open"} {
		t.Run(cutAt, func(t *testing.T) {
			inLab(t, func(t *testing.T, lab *lab) {
				n1, _ := lab.startOn("n1", "n1", Config{Faulty: true, Nodes: allNodes})
				n2, _ := lab.startOn("n2", "n2", Config{Faulty: true, Nodes: allNodes})
				replica := n2.Peer("n1")
				if strings.HasSuffix(cutAt, "open") {
					lab.network.Partition([]string{"n1"}, []string{"n2"})
				}
				if !reaches(t, replica, 5*time.Second) {
					t.Fatal("n1 is not reached")
				}
				lab.network.Heal()

				impaired, peer := n1, "n2"
				if cutAt == "caller" {
					impaired, peer = n2, "n1"
				}
				fault := cluster.Fault{Kind: cluster.Partition, Peers: []string{peer}, Lasts: 20 * time.Second}
				if err := impaired.Impair(t.Context(), fault); err != nil {
					t.Fatal(err)
				}
				if reaches(t, replica, 19*time.Second) {
					t.Error("n1 is reached during the partition")
				}
				if !reaches(t, replica, 2*time.Second) {
					t.Error("n1 is not reached after the partition")
				}
			})
		})
	}
}
