//go:build linux

package machine

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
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

	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testport"
	"dems/test/testscale"
)

// stallingLink forwards TCP connections from a proxy to a front end. It stalls once, in the middle of a page of the
// change feed, so that the test can kill the front end at that point however fast the machine is.
type stallingLink struct {
	frontEnd   string
	changes    int           // how many it forwards before it stalls
	stalled    chan struct{} // closed when it has stalled
	disconnect chan struct{} // close it to drop the stalled connection
	hasStalled atomic.Bool
}

// listen returns the address of the link.
func (l *stallingLink) listen(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.MustSucceed(t, err)

	var links sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		links.Wait()
	})
	links.Go(func() {
		for proxyConn, err := listener.Accept(); err == nil; proxyConn, err = listener.Accept() {
			links.Go(func() { l.forward(t, proxyConn) })
		}
	})
	return listener.Addr().String()
}

func (l *stallingLink) forward(t *testing.T, proxyConn net.Conn) {
	var requests sync.WaitGroup
	defer requests.Wait()
	defer proxyConn.Close()

	frontEndConn, err := net.Dial("tcp", l.frontEnd)
	if err != nil {
		return
	}
	defer frontEndConn.Close()
	requests.Go(func() { _, _ = io.Copy(frontEndConn, proxyConn) })

	answer := bufio.NewReader(frontEndConn)
	for changes := 0; err == nil; {
		var line string
		line, err = answer.ReadString('\n')
		_, _ = io.WriteString(proxyConn, line)

		if strings.HasPrefix(line, `{"id":`) {
			changes++
		}
		if changes == l.changes && !l.hasStalled.Swap(true) {
			close(l.stalled)
			select {
			case <-l.disconnect:
			case <-t.Context().Done():
			}
			return
		}
	}
}

// TestFrontEndKilledDuringAPageBehindNginx uses nginx with its default settings, which passes a truncated response on
// as if it were complete. demsctl must notice that, and still print every change.
func TestFrontEndKilledDuringAPageBehindNginx(t *testing.T) {
	t.Parallel()
	const eventDay, changes = 1, 600
	c := harness.StartProcesses(t, 1)
	c.PostTurns(c.URL, eventDay, changes) // one event, then bookings and cancellations in turns

	link := &stallingLink{
		frontEnd: strings.TrimPrefix(c.URL, "http://"), changes: 50,
		stalled: make(chan struct{}), disconnect: make(chan struct{}),
	}
	url := startNginx(&c.Cluster, "location / { proxy_pass http://"+link.listen(t)+"; }")

	token, err := c.Tokens()(harness.StreamManager)
	harness.MustSucceed(t, err)
	folder := t.TempDir()
	consumer := harness.StartChild(t, folder, []string{"DEMS_TOKEN=" + token}, "sh", "-c", `cd "$0" && exec "$@" > changes`, folder,
		harness.Demsctl(), "changes", "-o", "json", "--cursor", "cursor",
		"--endpoint", url, "--timeout", "1m")
	t.Cleanup(func() { _ = consumer.End(syscall.SIGKILL) })

	select {
	case <-link.stalled:
	case <-time.After(harness.ReadyDeadline):
		t.Fatalf("no page passes: %s", harness.Tail(filepath.Join(folder, "log")))
	}
	c.Kill("fe1")
	close(link.disconnect)
	c.Start("fe1")

	harness.Eventually(t, harness.ProgramDeadline, "demsctl ends", func() error {
		if !consumer.HasEnded() {
			return errors.New("it runs")
		}
		return nil
	})
	printed, err := os.ReadFile(filepath.Join(folder, "changes"))
	harness.MustSucceed(t, err)

	status, got := consumer.Command.ProcessState.ExitCode(), bytes.Count(printed, []byte("\n"))
	if status != 0 || got != changes {
		t.Errorf("status %d after %d of %d changes: %s", status, got, changes, harness.Tail(filepath.Join(folder, "log")))
	}
}

// startNginx starts nginx with the content of a server block, and returns its URL. general goes into the http block.
func startNginx(c *harness.Cluster, server string, general ...string) string {
	t, folder, address := c.T, c.T.TempDir(), testport.Address(c.T)
	t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx"
	}

	config := fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; events {}
		http {
			access_log off; client_body_temp_path body; proxy_temp_path proxy;
			fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
			proxy_cache_path cache keys_zone=dems:1m;
			%s
			server { listen %s; %s }
		}`, strings.Join(general, "\n"), address, strings.ReplaceAll(server, "127.0.0.1:8080", strings.TrimPrefix(c.URL, "http://")))
	harness.MustSucceed(t, os.WriteFile(filepath.Join(folder, "nginx.conf"), []byte(config), 0o600))

	nginx := harness.StartChild(t, folder, nil, program, "-p", folder, "-e", "stderr", "-c", "nginx.conf")
	t.Cleanup(func() { harness.MustSucceed(t, nginx.End(syscall.SIGTERM)) })
	harness.Eventually(t, harness.ReadyDeadline, "nginx answers", func() error {
		response, err := c.Client.Get("http://" + address)
		if err != nil {
			return fmt.Errorf("%w: %s", err, harness.Tail(filepath.Join(folder, "log")))
		}
		return response.Body.Close()
	})
	return "http://" + address
}

// TestStreamBehindNginx sends batch streams through nginx with its defaults, without a size limit, and with the
// manual's configuration: first as one plain request, then with the Go client.
func TestStreamBehindNginx(t *testing.T) {
	harness.AloneIfMeasured(t)
	page, err := os.ReadFile("../../docs/operating/proxies.md")
	harness.MustSucceed(t, err)
	locationBlock := regexp.MustCompile("(?s)```text\n(location = /v1/batch .*?)```").FindSubmatch(page)[1]

	c := harness.StartProcesses(t, 1)
	for i, proxy := range []struct {
		server string
		lines  int // of one request
	}{
		{"location / { proxy_pass http://127.0.0.1:8080; }", 10_000}, // fits nginx's default limit of 1 MB
		{"client_max_body_size 0; location / { proxy_pass http://127.0.0.1:8080; }", testscale.Of(20_000, 80_000)},
		{string(locationBlock), testscale.Of(20_000, 500_000)},
	} {
		url := startNginx(&c.Cluster, proxy.server)
		postedDay, streamedDay := uint8(1+i), uint8(11+i) // each stream needs its own event
		c.PostTurns(url, postedDay, proxy.lines)

		config := client.Config{Endpoints: []string{url}, Token: c.Tokens()}
		harness.StreamTurns(t, config, streamedDay, testscale.Of(12_000, 200_000), func(int) {})
	}
}

// TestCacheOfTheManual runs the manual's nginx cache in front of a stub that sets Cache-Control as a front end does. A
// request with credentials must bypass the cache. A 304 shows that it did, because the cache would remove its
// If-None-Match.
func TestCacheOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/operating/proxies.md")
	harness.MustSucceed(t, err)
	locationBlock := regexp.MustCompile("(?s)(location ~ .*?)\\}\n```").FindSubmatch(page)[1]
	mapBlock := regexp.MustCompile(`(?s)map \$.*?\}`).Find(page)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if r.Header.Get("Authorization")+r.Header.Get("Dems-User") == "" {
			w.Header().Set("Cache-Control", "public, max-age=600")
		}
		if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotModified)
		}
	}))
	defer server.Close()
	url := startNginx(&harness.Cluster{T: t, URL: server.URL, Client: server.Client()},
		string(locationBlock)+"add_header Cached $upstream_cache_status; }", string(mapBlock))

	for _, path := range []string{"events", "events/play/TOR:lear/places", "plans", "plans/TOR:main", "types"} {
		for _, step := range []struct {
			credentials string // the header that carries them, if any
			cached      string // the cache status of nginx; "" if the cache is not involved
			status      int
		}{
			{credentials: "Authorization", status: http.StatusNotModified},
			{cached: "MISS", status: http.StatusOK},
			{cached: "HIT", status: http.StatusOK},
			{credentials: "Authorization", status: http.StatusNotModified}, // although the page is now cached
			{credentials: "Dems-User", status: http.StatusNotModified},
		} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/v1/"+path, nil)
			harness.MustSucceed(t, err)
			if step.credentials != "" {
				request.Header.Set(step.credentials, "somebody")
				request.Header.Set("If-None-Match", `"tag"`)
			}

			response, err := server.Client().Do(request)
			harness.MustSucceed(t, err)
			response.Body.Close()
			if got := response.Header.Get("Cached"); got != step.cached || response.StatusCode != step.status {
				t.Errorf("%s: got %d, and the cache says %q, want %+v", path, response.StatusCode, got, step)
			}
		}
	}
}
