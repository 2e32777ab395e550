package host

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// nodePort is the UDP port of a node, unless --address specifies another.
const nodePort = "7000"

// CheckAddress returns an error unless text is HOST or HOST:PORT. It rejects wildcard and multicast addresses, which do
// not identify a single machine.
func CheckAddress(text string) error {
	host, port, _ := net.SplitHostPort(withPort(text, nodePort))
	number, _ := strconv.Atoi(port)

	ip, err := netip.ParseAddr(host)
	isHost := err == nil && !ip.IsUnspecified() && !ip.IsMulticast()
	if err != nil {
		isHost = hostName.MatchString(host)
	}
	if !isHost || number < 1 || number > math.MaxUint16 {
		return fmt.Errorf("%q: specify this server's IP address or its own host name, such as 10.0.0.2 or "+
			"10.0.0.2:%s", text, nodePort)
	}
	return nil
}

var hostName = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)

// withPort adds port to an address that has none.
func withPort(address, port string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), port)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func isLoopback(address string) bool {
	return hostOf(address) == "localhost" || net.ParseIP(hostOf(address)).IsLoopback()
}

// localAddress returns the address at which this machine reaches a server that listens on listen.
func localAddress(listen string) string {
	if host := hostOf(listen); host == "" || net.ParseIP(host).IsUnspecified() {
		return "127.0.0.1:" + portOf(listen)
	}
	return listen
}

// listenAddress returns the address to listen on for a node that the other nodes reach at address. Unless address is a
// loopback address, the node listens on all interfaces, because address may belong to a router that forwards the port.
func listenAddress(address string) string {
	if isLoopback(address) {
		return address
	}
	return ":" + portOf(address)
}

// checkNotSharedDomain rejects a node address whose host is one of the front end's domains. Those will point to all
// servers, so they cannot identify one node.
func checkNotSharedDomain(address string, c *config) error {
	if !isLoopback(address) && slices.Contains(c.domains(), strings.ToLower(hostOf(address))) {
		return fmt.Errorf("%s will point to all servers: pass this server's IP address with --address", hostOf(address))
	}
	return nil
}

// onlyAddress returns the only IPv4 address in all, the addresses of the machine's interfaces, or the only IPv6 address
// if there is no IPv4 address. It ignores loopback and link-local addresses, and fails if the choice is not unique.
func onlyAddress(all []net.Addr) (string, error) {
	var candidates, ipv6 []string
	for _, address := range all {
		switch network, isIP := address.(*net.IPNet); {
		case !isIP || !network.IP.IsGlobalUnicast():
		case network.IP.To4() != nil:
			candidates = append(candidates, network.IP.String())
		default:
			ipv6 = append(ipv6, network.IP.String())
		}
	}
	if len(candidates) == 0 {
		candidates = ipv6
	}

	if len(candidates) != 1 {
		return "", fmt.Errorf("this server has the addresses %v: add --address with the one at which the other "+
			"servers can reach it",
			candidates)
	}
	return candidates[0], nil
}

// addressTowards returns the IP address from which this machine sends to peer. It sends nothing.
func addressTowards(ctx context.Context, peer string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", peer)
	if err != nil {
		return "", fmt.Errorf("%w: add --address with the address at which the other servers reach this one", err)
	}
	defer conn.Close()
	return hostOf(conn.LocalAddr().String()), nil
}
