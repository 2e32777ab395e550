//go:build linux

package test

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"dems"
	"dems/client"
)

var streamManager = dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Manager, Number: 1}

// seatTurns returns commands that make an event with one seat, which customers then book and cancel
// in turns. All succeed only if each has its effect once and in order.
func seatTurns(day uint8, count int) iter.Seq[dems.Command] {
	id := dems.EventID{City: streamManager.City, Slot: dems.Morning, Date: dems.Date{Year: 31, Month: 5, Day: day}}
	event := dems.EventKey{Type: dems.Seminar, ID: id}

	return func(yield func(dems.Command) bool) {
		command := dems.Command{Op: dems.AddEvent, Event: event, Capacity: 1}
		for i := 0; i < count && yield(command); i++ {
			customer := dems.UserID{City: id.City, Role: dems.Customer, Number: uint16(i / 2 % 10_000)}
			op := []dems.Op{dems.BookEvent, dems.CancelEvent}[i%2]
			command = dems.Command{Op: op, Customer: customer, Event: event}
		}
	}
}

// streamTurns sends seatTurns through the Go client, and calls after with the number of each answer.
func streamTurns(t testing.TB, config client.Config, day uint8, count int, after func(line int)) {
	t.Helper()
	config.User, config.Timeout = streamManager, readyDeadline
	api, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	var last client.BatchAnswer
	for answer, err := range api.Batch(t.Context(), seatTurns(day, count)) {
		if err != nil || answer.Err != nil || answer.Line != last.Line+1 || answer.Sequence < last.Sequence {
			t.Fatalf("after line %d at %d: %+v, %v", last.Line, last.Sequence, answer, err)
		}
		last = answer
		after(answer.Line)
	}
	if last.Line != count {
		t.Fatalf("%d answers, want %d", last.Line, count)
	}
}

func TestStreamSurvivesKills(t *testing.T) {
	c := startProcesses(t, 3)
	second := c.addFrontEnd("fe2")
	second.waitHealthy(readyDeadline)
	leader, lines := c.leader(), scale(40_000, 1_000_000)

	config := client.Config{Endpoints: []string{c.url, second.url}, Token: c.tokens()}
	streamTurns(t, config, 1, lines, func(line int) {
		switch line {
		case lines / 10:
			c.kill(leader)
		case lines * 4 / 10:
			c.kill("fe1")
		}
	})

	c.start(leader)
	second.waitEqual(readyDeadline)

	// The last line is a booking. One that had its effect again later would show here.
	schedule := second.must(streamManager.String(), scheduleOf(fmt.Sprintf("TORC%04d", (lines-2)/2%10_000)))
	if bookings := schedule["bookings"].([]any); len(bookings) != 1 {
		t.Errorf("the last customer has %v", bookings)
	}
}

// startNginx starts nginx with the content of a server block, and returns its URL.
func (c *members) startNginx(server string) string {
	t, folder, address := c.t, c.t.TempDir(), freeAddress(c.t)
	t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx"
	}

	config := fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; events {}
		http {
			access_log off; client_body_temp_path body; proxy_temp_path proxy;
			fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
			server { listen %s; %s }
		}`, address, strings.ReplaceAll(server, "127.0.0.1:8080", strings.TrimPrefix(c.url, "http://")))
	mustSucceed(t, os.WriteFile(filepath.Join(folder, "nginx.conf"), []byte(config), 0o600))

	nginx := startChild(t, folder, nil, program, "-p", folder, "-e", "stderr", "-c", "nginx.conf")
	t.Cleanup(func() { mustSucceed(t, nginx.end(syscall.SIGTERM)) })
	eventually(t, readyDeadline, "nginx answers", func() error {
		response, err := c.client.Get("http://" + address)
		if err != nil {
			return fmt.Errorf("%w: %s", err, tail(filepath.Join(folder, "log")))
		}
		return response.Body.Close()
	})
	return "http://" + address
}

// postTurns sends seatTurns as one request of known length, as curl does.
func (c *members) postTurns(url string, day uint8, count int) {
	var body bytes.Buffer
	for command := range seatTurns(day, count) {
		fmt.Fprintf(&body, "{\"op\":%q%s}\n", command.Op, command.AppendMembers(nil, command.Op.Parameters()))
	}
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, url+"/v1/batch", &body)
	mustSucceed(c.t, err)
	request.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {streamManager.String()}}

	response, err := c.client.Do(request)
	mustSucceed(c.t, err)
	defer response.Body.Close()

	answers, err := io.ReadAll(response.Body)
	if got := bytes.Count(answers, []byte(`"status":20`)); got != count || err != nil {
		c.t.Errorf("%d of %d lines succeeded, %v: %s", got, count, err, answers[max(0, len(answers)-400):])
	}
}

func TestStreamBehindNginx(t *testing.T) {
	page, err := os.ReadFile("../docs/coding/batch.md")
	mustSucceed(t, err)
	manual := regexp.MustCompile("(?s)```text\n(location .*?)```").FindSubmatch(page)[1]

	c := startProcesses(t, 1)
	for i, proxy := range []struct {
		server string
		lines  int // of one request
	}{
		{"location / { proxy_pass http://127.0.0.1:8080; }", 10_000},
		{"client_max_body_size 0; location / { proxy_pass http://127.0.0.1:8080; }", scale(20_000, 80_000)},
		{string(manual), scale(20_000, 500_000)},
	} {
		url := c.startNginx(proxy.server)
		c.postTurns(url, uint8(1+i), proxy.lines)

		config := client.Config{Endpoints: []string{url}, Token: c.tokens()}
		streamTurns(t, config, uint8(11+i), scale(12_000, 200_000), func(int) {})
	}
}
