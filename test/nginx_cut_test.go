//go:build linux

package test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// stallingLink is the network between a proxy and a front end. Once, it stalls after some changes of an answer.
// That keeps the front end within a page, however fast the machine is.
type stallingLink struct {
	frontEnd string
	changes  int
	stalled  chan struct{} // closed when it has stalled
	lose     chan struct{} // close it to lose what is under way
	hasBegun atomic.Bool
}

// listen returns the address of the link.
func (l *stallingLink) listen(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	mustSucceed(t, err)

	var links sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		links.Wait()
	})
	links.Go(func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			links.Go(func() { l.pass(t, near) })
		}
	})
	return listener.Addr().String()
}

func (l *stallingLink) pass(t *testing.T, near net.Conn) {
	var requests sync.WaitGroup
	defer requests.Wait()
	defer near.Close()

	far, err := net.Dial("tcp", l.frontEnd)
	if err != nil {
		return
	}
	defer far.Close()
	requests.Go(func() { _, _ = io.Copy(far, near) })

	answer := bufio.NewReader(far)
	for changes := 0; err == nil; {
		var line string
		line, err = answer.ReadString('\n')
		_, _ = io.WriteString(near, line)

		if strings.HasPrefix(line, `{"id":`) {
			changes++
		}
		if changes == l.changes && !l.hasBegun.Swap(true) {
			close(l.stalled)
			select {
			case <-l.lose:
			case <-t.Context().Done():
			}
			return
		}
	}
}

// TestFrontEndKilledDuringAPageBehindNginx uses nginx with its default settings, which ends such a page as if it
// were whole.
func TestFrontEndKilledDuringAPageBehindNginx(t *testing.T) {
	t.Parallel()
	const changes = 600
	c := startProcesses(t, 1)
	c.postTurns(c.url, 1, changes)

	link := &stallingLink{
		frontEnd: strings.TrimPrefix(c.url, "http://"), changes: 50,
		stalled: make(chan struct{}), lose: make(chan struct{}),
	}
	url := c.startNginx("location / { proxy_pass http://" + link.listen(t) + "; }")

	token, err := c.tokens()(streamManager)
	mustSucceed(t, err)
	folder := t.TempDir()
	consumer := startChild(t, folder, []string{"DEMS_TOKEN=" + token}, "sh", "-c", `cd "$0" && exec "$@" > changes`, folder,
		demsctl(), "changes", "-o", "json", "--cursor", "cursor",
		"--endpoint", url, "--timeout", "1m")
	t.Cleanup(func() { _ = consumer.end(syscall.SIGKILL) })

	select {
	case <-link.stalled:
	case <-time.After(readyDeadline):
		t.Fatalf("no page passes: %s", tail(filepath.Join(folder, "log")))
	}
	c.kill("fe1")
	close(link.lose)
	c.start("fe1")

	eventually(t, programDeadline, "demsctl ends", func() error {
		if !consumer.hasEnded() {
			return errors.New("it runs")
		}
		return nil
	})
	printed, err := os.ReadFile(filepath.Join(folder, "changes"))
	mustSucceed(t, err)

	status, got := consumer.command.ProcessState.ExitCode(), bytes.Count(printed, []byte("\n"))
	if status != 0 || got != changes {
		t.Errorf("status %d after %d of %d changes: %s", status, got, changes, tail(filepath.Join(folder, "log")))
	}
}
