//go:build linux

package browser

import (
	"fmt"
	"net/http/httptrace"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/pebble"
	"dems/test/testscale"
	"dems/transport"
)

const (
	siteDomain = "tickets.example.test"
	siteURL    = "https://" + siteDomain
)

// siteAddresses exist only in the test's own network.
var siteAddresses = []string{"192.0.2.11", "192.0.2.12", "192.0.2.13"}

// ownNetwork is a shell script for a new network namespace. It adds siteAddresses to a virtual interface, mounts the
// file $0 as resolv.conf, and runs its arguments. "addrgenmode none" prevents automatic IPv6 addresses.
const ownNetwork = `ip link set lo up && ip link add here type veth peer name there
for host in 11 12 13; do ip address add 192.0.2.$host/24 dev here; done
ip link set here addrgenmode none up && ip link set there addrgenmode none up
mount --bind "$0" /etc/resolv.conf && exec "$@"`

// hasOwnNetwork reports whether the test runs in a network of its own. If not, it runs the test again in one.
func hasOwnNetwork(t *testing.T) bool {
	const variable = "DEMS_OWN_NETWORK"
	if os.Getenv(variable) != "" {
		return true
	}
	if _, err := exec.LookPath("nft"); err != nil || exec.Command("unshare", "--net", "--mount", "ip", "link").Run() != nil {
		t.Skip("it needs root, and Debian's packages iproute2 and nftables")
	}

	harness.AloneIfMeasured(t) // only here, because the second process runs nothing else, and sets environment variables

	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	harness.MustSucceed(t, os.WriteFile(resolver, []byte("nameserver 127.0.0.1\n"), 0o644))
	again := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "sh", "-ec", ownNetwork, resolver,
		os.Args[0], "-test.v", "-test.timeout=8m", "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), variable+"=1", "NO_PROXY=*", "no_proxy=*")
	again.Stdout, again.Stderr = t.Output(), t.Output()
	harness.MustSucceed(t, again.Run())
	return false
}

// site is three servers under one name.
type site struct {
	*harness.ProcessCluster
	shop *client.Client
	sold int
}

// startSite starts a DNS server, the test CA Pebble, and three nodes. Each of siteAddresses gets a front end with a
// certificate from that CA.
func startSite(t *testing.T) *site {
	names := pebble.StartNames(t, "127.0.0.1:53")
	authority := pebble.Start(t, pebble.Config{HTTP: "127.0.0.1:80", HTTPS: "127.0.0.1:443", Lifetime: 2000 * time.Hour, Names: names})
	s := &site{ProcessCluster: harness.StartProcesses(t, len(siteAddresses), harness.DefaultElectionTimeout)}

	names.Set(siteDomain, siteAddresses[0]) // the others get their certificates before they are in DNS
	for i, address := range siteAddresses {
		name := fmt.Sprint("web", i)
		folder := filepath.Join(s.DataDir, name)
		s.Issue(transport.RoleFrontEnd, name)
		if i > 0 { // all front ends share one ACME account
			harness.RunTool(t, s.DataDir, "install", "-D", "web0/account.key", name+"/account.key")
		}
		child := harness.StartChild(t, folder, nil, append(s.CommandOf(name), "--listen", address+":443",
			"--redirect-listen", address+":80", "--acme-domain", siteDomain, "--acme-accept-terms", "--acme-dir", folder,
			"--acme-directory", authority.Directory, "--acme-ca", authority.CAFile)...)
		t.Cleanup(func() { _ = child.Command.Process.Kill(); <-child.Ended })
		s.WaitForLog(name, "got a certificate")
	}
	names.Set(siteDomain, siteAddresses...)

	yesterday, tomorrow := aroundToday()
	s.Demsctl("--user", "TORM0001", "event", "add", doorTonight, "--capacity", "1000", "--date", yesterday, "--end-date", tomorrow)
	shop, _ := dems.ParseUserID("TORS:web")
	var err error
	s.shop, err = client.New(client.Config{
		Endpoints: []string{siteURL}, User: shop, Token: s.Tokens(), RootCAs: authority.Roots, FailFast: true, Timeout: time.Minute,
	})
	harness.MustSucceed(t, err)
	return s
}

// silence drops all HTTPS packets of the server at address, and suspends its node, until end is called.
func (s *site) silence(address string) (end func()) {
	harness.RunTool(s.T, "", "nft", fmt.Sprintf(`table ip silence { chain in { type filter hook input priority 0;
		ip daddr %[1]s tcp dport 443 drop; ip saddr %[1]s tcp sport 443 drop; }; }`, address))
	resume := s.Suspend(s.Nodes[slices.Index(siteAddresses, address)])
	return func() {
		harness.RunTool(s.T, "", "nft", "delete table ip silence")
		resume()
		s.WaitHealthy(harness.ReadyDeadline)
	}
}

// sell orders a ticket, and returns its code and the server that has answered.
func (s *site) sell() (code, address string) {
	s.sold++
	customer, _ := dems.ParseUserID(fmt.Sprint("TORC:", s.sold))
	event, _ := dems.ParseEventID("TOR:tonight")
	ctx := httptrace.WithClientTrace(s.T.Context(), &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		address, _, _ = strings.Cut(got.Conn.RemoteAddr().String(), ":")
	}})
	result, err := s.shop.PutOrder(ctx, customer, "1", []dems.Item{{Event: dems.KeyOf("seminar", event), Seats: 1}}, 0)
	harness.MustSucceed(s.T, err)
	return codesIn(string(result.Body))[0], address
}

// timeWhileSilent silences the server at address, and logs how long step then takes. At full scale, it must take at most limit.
func (s *site) timeWhileSilent(limit time.Duration, what, address string, step func()) (end func()) {
	end = s.silence(address)
	began := time.Now()
	step()
	took := time.Since(began).Round(time.Millisecond)
	s.T.Logf("%s took %v after %s fell silent", what, took, address)
	if testscale.Full && took > limit {
		s.T.Errorf("that is more than %v", limit)
	}
	return end
}

// TestSilentServer silences the server that a shop is using, and then the one that a door is using. Both must switch to
// another of the domain's addresses.
func TestSilentServer(t *testing.T) {
	if !hasOwnNetwork(t) {
		return
	}
	s := startSite(t)
	for range testscale.Of(1, 3) {
		_, address := s.sell()
		end := s.timeWhileSilent(5*time.Second, "an order", address, func() { s.sell() })
		end()
	}

	door, _ := dems.ParseUserID("TORD:gate-1")
	token, err := s.Tokens()(door)
	harness.MustSucceed(t, err)
	w := blankWindow(t, startBrowser(t), []string{siteURL})
	var inUse atomic.Value // the address of the server that has responded to the last scan
	harness.MustSucceed(t, chromedp.Listen(w.page, func(event any) {
		if e, ok := event.(*network.EventResponseReceived); ok && strings.HasSuffix(e.Response.URL, "/check-ins") {
			inUse.Store(e.Response.RemoteIPAddress)
		}
	}))
	w.do(chromedp.Navigate(siteURL + "/#token=" + token))
	w.click("Sign in as TORD:gate-1")
	w.clickOn("[data-do=choose]")
	w.waitUntil(`document.activeElement.id === 'code'`)

	admitted := 0
	admit := func(code string) {
		w.scan(code)
		admitted++
		w.showsScanResult("Admit")
		w.shows(fmt.Sprintf("%d of %d in", admitted, s.sold))
	}
	first, _ := s.sell()
	admit(first)
	for range testscale.Of(1, 3) {
		code, _ := s.sell()
		end := s.timeWhileSilent(10*time.Second, "a scan", inUse.Load().(string), func() { admit(code) })
		time.Sleep(testscale.Of(0, 25*time.Second)) // the server stays away until the browser has noticed, too
		end()
	}
}
