//go:build linux

package reliability

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/pebble"
)

const (
	bridge = "dems-bridge"
	// subnet begins the addresses of a network. It exists only in the test's private namespace.
	subnet = "10.65.0."
	// testAddress is that of the test itself: the customers, the DNS server, and Pebble, which stands in for Let's Encrypt.
	testAddress = subnet + "254"
)

// network connects machines that have addresses of their own.
type network struct {
	t         *testing.T
	names     *pebble.Names
	authority *pebble.Authority
	machines  map[string]*debian
	sshKey    string // the path of the operator's private key
}

func newNetwork(t *testing.T) *network {
	expectPrivateNetwork(t)
	// MAC addresses are fixed, and end in the last byte of the IP address.
	harness.RunTool(t, "", "ip", "link", "add", bridge, "address", "02:00:00:00:00:fe", "up", "type", "bridge")
	t.Cleanup(func() { harness.MustSucceed(t, exec.Command("ip", "link", "delete", bridge).Run()) })
	harness.RunTool(t, "", "ip", "address", "add", testAddress+"/24", "dev", bridge)

	n := &network{t: t, names: pebble.StartNames(t, testAddress+":53"), machines: map[string]*debian{}}
	n.sshKey = filepath.Join(t.TempDir(), "key")
	harness.RunTool(t, "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", n.sshKey)
	n.authority = pebble.Start(t, pebble.Config{
		HTTP: testAddress + ":80", HTTPS: testAddress + ":443", Lifetime: 90 * 24 * time.Hour, Host: testAddress, Names: n.names,
	})

	standard := net.DefaultResolver
	net.DefaultResolver = n.names.Resolver()
	t.Cleanup(func() { net.DefaultResolver = standard })
	return n
}

// add boots a new machine, and installs the package file there. The operator can sign in as root, and as the user
// "you", who has sudo.
func (n *network) add(name, file string) *debian {
	d := n.addFrom(name, debianRoot(n.t))
	key, err := os.ReadFile(n.sshKey + ".pub")
	harness.MustSucceed(n.t, err)
	d.run("useradd --create-home --shell /bin/bash you; echo 'you ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/you")
	for _, home := range []string{"/root", "/home/you"} {
		d.write(home+"/.ssh/authorized_keys", string(key))
	}
	// Some shells print a greeting. That text ends up in front of a piped invitation, which must still work.
	d.run("sed -i '1i printf \"no line feed\"' /home/you/.bashrc")

	d.install(file)
	return d
}

// addFrom boots a new machine from a copy of disk.
func (n *network) addFrom(name, disk string) *debian {
	d := copyDebian(n.t, name, disk)
	d.number = len(n.machines) + 1
	n.machines[name] = d

	d.write("/etc/hostname", "server\n")
	d.write("/etc/hosts", "127.0.0.1 localhost server\n")
	d.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
	d.write("/etc/resolv.conf", "nameserver "+testAddress+"\n")
	d.boot()
	d.useAuthority(n.authority)
	return d
}

// pointDomainAt makes the domain point to machines.
func (n *network) pointDomainAt(machines ...*debian) {
	var addresses []string
	for _, d := range machines {
		addresses = append(addresses, d.address())
	}
	n.names.Set(domain, addresses...)
}

// operator returns a terminal outside the machines, in which OpenSSH knows them by their names.
func (n *network) operator() *terminal {
	var config strings.Builder
	for name, d := range n.machines {
		fmt.Fprintf(&config, "Host %s\nHostName %s\n", name, d.address())
	}
	fmt.Fprintf(&config, "Host *\nIdentityFile %s\nIdentitiesOnly yes\nBatchMode yes\nLogLevel ERROR\n"+
		"StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n", n.sshKey)
	path := filepath.Join(n.t.TempDir(), "config")
	harness.MustSucceed(n.t, os.WriteFile(path, []byte(config.String()), 0o600))

	prelude := `ssh() { command ssh -F '` + path + `' "$@"; }` + "\n"
	return &terminal{t: n.t, environment: rootEnvironment(), shell: []string{"bash"}, prelude: prelude}
}

func (d *debian) address() string {
	if d.number == 0 {
		return "127.0.0.1"
	}
	return fmt.Sprint(subnet, d.number)
}

// inNetwork runs a script in the network namespace of d, but with the programs of the host, such as ip and nft.
func (d *debian) inNetwork(script string) {
	harness.RunTool(d.t, "", "nsenter", "--net", "--target", fmt.Sprint(d.systemd), "sh", "-ec", script)
}

// plugIn connects a machine that has just booted to the bridge.
func (d *debian) plugIn() {
	pid := fmt.Sprint(d.systemd)
	harness.RunTool(d.t, "", "ip", "link", "add", "dems"+pid, "master", bridge, "up", "type", "veth",
		"peer", "eth0", "address", fmt.Sprintf("02:00:00:00:00:%02x", d.number), "netns", pid)
	d.inNetwork("ip address add " + d.address() + "/24 dev eth0; ip link set eth0 up")
}

// nftables chains for behindFirewall. closedUDP blocks new connections to the node's port, and dropEverything all traffic.
const (
	closedUDP      = "chain in { type filter hook input priority 0; ct state established accept; iif eth0 udp dport 7000 drop; }"
	dropEverything = "chain in { type filter hook input priority 0; iif eth0 drop; }; " +
		"chain out { type filter hook postrouting priority 0; oif eth0 drop; }"
)

// behindFirewall applies the nftables chains to d while work runs.
func (d *debian) behindFirewall(chains string, work func()) {
	d.inNetwork("nft 'table inet dems { " + chains + "; }'")
	work()
	d.inNetwork("nft delete table inet dems")
}
