package host

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/transport"
)

// member is a fake node that implements only Status.
type member struct {
	transport.Handler
	version string
	ahead   time.Duration
}

func (m member) Status(context.Context) (cluster.NodeStatus, error) {
	return cluster.NodeStatus{ID: "n1", Version: m.version, Time: time.Now().Add(m.ahead)}, nil
}

// startNode returns a client and a listening endpoint for node id, with a new certificate from the CA in dir.
func startNode(t *testing.T, dir string, id cluster.NodeID) (*nodes, *transport.Endpoint) {
	if err := transport.Issue(dir, dir, transport.RoleNode, string(id)); err != nil {
		t.Fatal(err)
	}
	nodes, err := dialNodes(dir, id, cluster.ID{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nodes.endpoint.Close() })
	server, err := nodes.listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return nodes, server
}

func TestJoinChecksClockAndVersionOfMembers(t *testing.T) {
	dir := t.TempDir()
	if err := transport.CreateAuthority(dir); err != nil {
		t.Fatal(err)
	}
	nodes, server := startNode(t, dir, "n1")
	nodes.addresses = map[cluster.NodeID]string{"n1": server.Addr().String()}

	j := &join{Host: &Host{Version: "1"}, nodes: nodes}
	for want, other := range map[string]member{
		"<nil>":               {version: "1", ahead: time.Second},
		"behind that of n1":   {version: "1", ahead: time.Minute},
		"ahead of that of n1": {version: "1", ahead: -time.Minute},
		`runs version "2"`:    {version: "2"},
	} {
		server.Serve(other)
		if got := fmt.Sprint(j.checkMembers(t.Context())); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSeveralServersNeedPort80(t *testing.T) {
	c := &config{frontEnd: "DEMSD_ACME_DOMAIN=tickets.test\n"}
	members := map[cluster.NodeID]string{"n1": "a:1", "n2": "b:1"}
	newcomer := &join{Host: &Host{Root: t.TempDir()}, wanted: c}
	member := &setup{wanted: c, record: memberfile.Record{Node: "n1", Members: members}}

	for _, check := range []func(context.Context) error{newcomer.checkMachine, member.check} {
		if err := check(t.Context()); err == nil || !strings.Contains(err.Error(), "--redirect-listen :80") {
			t.Errorf("got %v", err)
		}
	}
}

func TestFreeIDIsNew(t *testing.T) {
	topology := cluster.Topology{Sites: []cluster.Site{{Node: "n10", Phase: cluster.Removed}, {Node: "n2"}, {Node: "north"}}}
	if id := freeID(&topology, []string{"fe2", "fe11"}); id != "n12" {
		t.Errorf("got %s", id)
	}
}

func TestAddresses(t *testing.T) {
	for all, want := range map[string]string{
		"127.0.0.1 ::1 fe80::1 10.0.0.1 2001:db8::1": "10.0.0.1", "127.0.0.1 2001:db8::1": "2001:db8::1",
		"10.0.0.1 192.0.2.1": "", "127.0.0.1": "",
	} {
		var addresses []net.Addr
		for ip := range strings.FieldsSeq(all) {
			addresses = append(addresses, &net.IPNet{IP: net.ParseIP(ip)})
		}
		if got, err := onlyAddress(addresses); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v", all, got, err)
		}
	}

	for text, isValid := range map[string]bool{
		"10.0.0.1": true, "second.example.org:7001": true, "2001:db8::1": true, "[2001:db8::1]": true, "[::1]:7001": true,
		"0.0.0.0": false, ":7000": false, "10.0.0.256": false, "10.0.0.1/24": false, "root@second": false, "a:0": false,
	} {
		if err := CheckAddress(text); (err == nil) != isValid {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestCallBackFindsOnlyTheCaller(t *testing.T) {
	dir := t.TempDir()
	if err := transport.CreateAuthority(dir); err != nil {
		t.Fatal(err)
	}
	_, server := startNode(t, dir, "n1")
	server.Serve(member{})
	_, other := startNode(t, dir, "n2")
	nodes, own := startNode(t, dir, "n3")
	nodes.addresses = map[cluster.NodeID]string{"n1": server.Addr().String()}

	j := &join{nodes: nodes}
	j.Address = own.Addr().String()
	if err := retry(t.Context(), time.Minute, func() error { return j.askToCallBack(t.Context(), "n1") }); err != nil {
		t.Error(err)
	}
	j.Address = other.Addr().String()
	if err := j.askToCallBack(t.Context(), "n1"); err == nil {
		t.Error("another node's address passes")
	}
}

func TestSoleServerCorrectsAMistypedAddress(t *testing.T) {
	one := []net.Addr{&net.IPNet{IP: net.ParseIP("192.0.2.1")}}
	two := append([]net.Addr{&net.IPNet{IP: net.ParseIP("192.0.2.2")}}, one...)
	reachesOwnNode := func(address string) bool { return address == "router.example:7000" || isLoopback(address) }
	for _, c := range []struct {
		present string
		all     []net.Addr
		want    string
	}{
		{"192.0.2.11:7000", one, "192.0.2.1"},
		{"192.0.2.11:7000", two, "192.0.2.11:7000"},
		{"192.0.2.1:7001", one, "192.0.2.1:7001"},
		{"router.example:7000", one, "router.example:7000"},
		{"127.0.0.1:7000", one, "192.0.2.1"},
		{"127.0.0.1:7000", two, ""},
	} {
		if got, err := soleAddress(c.present, c.all, reachesOwnNode); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestNewcomerIsNotAlone(t *testing.T) {
	topology := &cluster.Topology{Sites: []cluster.Site{{Node: "n1", Phase: cluster.Joined}, {Node: "n2", Phase: cluster.Joining}}}
	if !isAlone(topology, "n1") || isAlone(topology, "n2") {
		t.Error("only n1 sells without asking anybody")
	}
}

func TestRoutingAdvice(t *testing.T) {
	c := &config{frontEnd: newFile("demsd frontend").With(map[string]string{"DEMSD_ACME_DOMAIN": "tickets.example.org"})}
	if got := c.routingAdvice("203.0.113.2:7000"); got != "add 203.0.113.2 to the DNS records of tickets.example.org." {
		t.Error(got)
	}

	c.frontEnd = c.frontEnd.With(map[string]string{"DEMSD_PROXY_PROTOCOL": "10.0.0.9"})
	if got := c.routingAdvice("203.0.113.2:7000"); !strings.Contains(got, "load balancer") || strings.Contains(got, "DNS") {
		t.Error(got)
	}
}
