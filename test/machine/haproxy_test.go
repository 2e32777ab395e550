//go:build linux

package machine

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/test/internal/harness"
	"dems/test/testport"
	"dems/test/testscale"
)

// balancerAddress is that from which HAProxy connects. Everybody else comes from 127.0.0.1.
const balancerAddress = "127.0.0.9"

// startHAProxy runs the manual's configuration in front of front ends with TLS, and returns its two addresses. All
// clients really come from 127.0.0.1, so each claims a different address in a PROXY header, which this HAProxy accepts.
func startHAProxy(t *testing.T, secure, plain []string) (https, http string) {
	page, err := os.ReadFile("../../docs/operating/proxies.md")
	harness.MustSucceed(t, err)
	config := string(regexp.MustCompile("(?s)```text\n(global\n.*?)```").FindSubmatch(page)[1])

	https, http = testport.Address(t), testport.Address(t)
	changes := []string{
		"bind :443", "bind " + https + " accept-proxy", "bind :80", "bind " + http,
		"mode tcp", "mode tcp\n    source " + balancerAddress, "maxconn 50000", "maxconn 9000",
	}
	for i := range secure {
		changes = append(changes, fmt.Sprintf("10.0.0.%d:443", i+1), secure[i], fmt.Sprintf("10.0.0.%d:80", i+1), plain[i])
	}
	folder := t.TempDir()
	file := filepath.Join(folder, "haproxy.cfg")
	harness.MustSucceed(t, os.WriteFile(file, []byte(strings.NewReplacer(changes...).Replace(config)), 0o600))

	program, _ := exec.LookPath("haproxy")
	haproxy := harness.StartChild(t, folder, nil, cmp.Or(program, "/usr/sbin/haproxy"), "-db", "-f", file)
	t.Cleanup(func() {
		_ = haproxy.End(syscall.SIGKILL) // it has nothing to save
		if t.Failed() || testing.Verbose() {
			t.Logf("HAProxy says:\n%s", harness.Tail(filepath.Join(folder, "log")))
		}
	})
	return https, http
}

// visitorAt returns a client with a connection of its own, which begins with a PROXY header for address.
func visitorAt(t *testing.T, address string) *http.Client {
	return visitorFrom(t, "127.0.0.1", address)
}

// visitorFrom is like visitorAt, but connects from the loopback address source. The header claims the source port 4711.
func visitorFrom(t *testing.T, source, address string) *http.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	transport := &http.Transport{
		ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, to string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, to)
			if err == nil {
				_, err = fmt.Fprintf(conn, "PROXY TCP4 %s 192.0.2.1 4711 443\r\n", address)
			}
			return conn, err
		},
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 2 * time.Minute}
}

// statusOf sends a request, and returns its status, or 0 if there is no response. headers alternates names and values.
func statusOf(client *http.Client, method, url, body string, headers ...string) int {
	request, _ := http.NewRequest(method, url, strings.NewReader(body)) // the URLs are valid
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := client.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return 0
	}
	return response.StatusCode
}

// balancedCluster is three servers behind HAProxy: the nodes n1 to n3, with the front ends web1 to web3. The test sets
// up its data through fe1, which is not behind HAProxy.
type balancedCluster struct {
	*harness.ProcessCluster
	url, plainURL string
	direct        []string // the addresses of the front ends
}

func startBalanced(t *testing.T) *balancedCluster {
	c := &balancedCluster{ProcessCluster: harness.StartProcesses(t, 3, harness.DefaultElectionTimeout)}
	certificate := filepath.Join(c.PKI(), "fe1")
	var plain []string
	for i := range 3 {
		name := fmt.Sprint("web", i+1)
		c.direct, plain = append(c.direct, testport.Address(t)), append(plain, testport.Address(t))
		c.AddFrontEnd(name) // issues its certificate; it is then restarted with other flags
		c.Kill(name)
		c.Start(name, "--listen", c.direct[i], "--redirect-listen", plain[i], "--tls-cert", certificate+".crt",
			"--tls-key", certificate+".key", "--proxy-protocol", balancerAddress, "--public-events", "--access-log")
		harness.RunTool(t, "", harness.Demsd(), "health", "frontend", "--listen", c.direct[i], "--tls-cert", "any", "--wait", "1m")
	}

	https, http := startHAProxy(t, c.direct, plain)
	c.url, c.plainURL = "https://"+https, "http://"+http
	harness.Eventually(t, harness.ReadyDeadline, "HAProxy answers", func() error {
		if status := statusOf(visitorAt(t, "192.0.2.2"), "GET", c.url+"/readyz", ""); status != 200 {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
	return c
}

// logs returns those of the three front ends.
func (c *balancedCluster) logs() (all []byte) {
	for i := range c.direct {
		log, err := os.ReadFile(filepath.Join(c.DataDir, fmt.Sprint("web", i+1), "log"))
		harness.MustSucceed(c.T, err)
		all = append(all, log...)
	}
	return all
}

func TestBehindHAProxy(t *testing.T) {
	c := startBalanced(t)
	noRedirects := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	if status := statusOf(noRedirects, "GET", c.plainURL, ""); status != http.StatusPermanentRedirect {
		t.Errorf("port 80 answers %d", status)
	}

	// A front end accepts a PROXY header only from the balancer. It drops any other connection that sends one.
	const forged = "203.0.113.66"
	directURL := "https://" + c.direct[0] + "/livez"
	withoutHeader := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	with, without := statusOf(visitorAt(t, forged), "GET", directURL, ""), statusOf(withoutHeader, "GET", directURL, "")
	if with != 0 || without != http.StatusOK || bytes.Contains(c.logs(), []byte(forged)) {
		t.Errorf("past the balancer, a request gets %d with a header, and %d without", with, without)
	}

	c.WaitForLog("web1", "a PROXY header was rejected")

	c.pollSeatMap(t)
	c.sellWhileAServerDies(t)
}

// pollSeatMap has many visitors with one shared address poll a seat map, with the requests of <dems-hall> at a faster
// pace. None may be rejected. They all arrive within one interval. To reach the same front end, they bypass HAProxy,
// and connect from its address.
func (c *balancedCluster) pollSeatMap(t *testing.T) {
	const visitors, interval = 500, 1250 * time.Millisecond
	plan := filepath.Join(t.TempDir(), "hall.csv")
	table := []byte("section,row,seat,x,y\n")
	const seats, seatsPerRow, seatWidth, rowDepth = 5000, 50, 30, 40
	for place := range seats {
		row, seat := place/seatsPerRow, place%seatsPerRow
		table = fmt.Appendf(table, "Stalls,%d,%d,%d,%d\n", 1+row, 1+seat, seat*seatWidth, row*rowDepth)
	}
	harness.MustSucceed(t, os.WriteFile(plan, table, 0o600))
	c.Demsctl("--user", "TORM0001", "plan", "put", "TOR:main", plan)
	c.Demsctl("--user", "TORM0001", "event", "add", "seminar/TOR:hall", "--date", "2099-01-01", "--plan", "TOR:main")

	const places, event = "/v1/events/seminar/TOR:hall/places", "/v1/events?eventType=seminar&eventID=TOR:hall"
	var watching sync.WaitGroup
	var refused atomic.Int64
	for range visitors {
		visitor := visitorFrom(t, balancerAddress, "192.0.2.77")
		watching.Go(func() {
			for poll := range testscale.Of(3, 24) {
				// Each poll reads the free seats, every fourth also the event, and the first also the seating plan.
				var paths []string
				if poll%4 == 0 {
					paths = append(paths, event)
				}
				paths = append(paths, places)
				if poll == 0 {
					paths = append(paths, "/v1/plans/TOR:main")
				}
				for _, path := range paths {
					if statusOf(visitor, "GET", "https://"+c.direct[0]+path, "") != http.StatusOK {
						refused.Add(1)
					}
				}
				time.Sleep(interval)
			}
		})
		time.Sleep(interval / visitors)
	}
	watching.Wait()
	if refused.Load() > 0 {
		t.Errorf("%d requests were refused", refused.Load())
	}
}

// sellWhileAServerDies kills the leader and its front end once a quarter of the customers have a seat. Customers retry
// with the same idempotency key, as real clients do, and keep their connections open.
func (c *balancedCluster) sellWhileAServerDies(t *testing.T) {
	buyers := testscale.Of(600, 8000)
	c.Demsctl("--user", "TORM0001", "event", "add", "seminar/TOR:sale", "--date", "2099-01-01", "--capacity", fmt.Sprint(buyers))
	sign, leader := c.Tokens(), c.Leader()

	addressOf := func(buyer int) string { return fmt.Sprintf("198.18.%d.%d", buyer/250, 1+buyer%250) } // distinct and valid

	var buying sync.WaitGroup
	var seated, repeated atomic.Int64
	isUnderWay := make(chan struct{})
	began := time.Now()
	for i := range buyers {
		customer, _ := dems.ParseUserID(fmt.Sprint("TORC:buyer-", i))
		token, err := sign(customer)
		harness.MustSucceed(t, err)
		buyer := visitorAt(t, addressOf(i))

		buying.Go(func() {
			for time.Since(began) < 2*time.Minute {
				status := statusOf(buyer, "PUT", fmt.Sprint(c.url, "/v1/customers/", customer, "/orders/1"),
					`{"items":[{"eventType":"seminar","eventID":"TOR:sale"}]}`,
					"Authorization", "Bearer "+token, "Content-Type", "application/json", "Idempotency-Key", "1")
				if status == http.StatusCreated {
					if seated.Add(1) == int64(buyers/4) {
						close(isUnderWay)
					}
					return
				}
				repeated.Add(1)
				time.Sleep(time.Second)
			}
		})
		if i == buyers*3/4 { // the last quarter arrives before HAProxy has noticed the failure
			select {
			case <-isUnderWay:
			case <-time.After(time.Minute):
			}
			c.Kill("web" + strings.TrimPrefix(leader, "n"))
			c.Kill(leader)
		}
	}
	buying.Wait()
	t.Logf("%d buyers were seated in %v, with %d repeated requests", seated.Load(), time.Since(began), repeated.Load())

	var sale struct{ Event struct{ Booked int } }
	c.DecodeAs("TORM0001", "/v1/events/seminar/TOR:sale", &sale)
	if seated.Load() != int64(buyers) || sale.Event.Booked != buyers {
		t.Errorf("of %d buyers, %d were told of a seat, and %d have one", buyers, seated.Load(), sale.Event.Booked)
	}

	last := fmt.Sprintf("remote=%s:4711 by=TORC:buyer-%d ", addressOf(buyers-1), buyers-1)
	harness.Eventually(t, harness.ReadyDeadline, "the log has the last buyer's address", func() error {
		if !bytes.Contains(c.logs(), []byte(last)) {
			return errors.New("no " + last)
		}
		return nil
	})
}
