//go:build linux

package browser

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/internal/launch"
)

// engineDeadline bounds the start of Firefox or WebKit, and each step in them.
const engineDeadline = 2 * time.Minute

type object = map[string]any

// webDriver sends a WebDriver command to a browser, and returns its result. Commands have the names that Firefox uses.
type webDriver func(command string, parameters object) (json.RawMessage, error)

// startProgram runs a program with its home in a folder. It and its children end with the test.
func startProgram(t *testing.T, home string, environment []string, arguments ...string) {
	t.Helper()
	if _, err := exec.LookPath(arguments[0]); err != nil {
		t.Skipf("%s is missing; make tools names its package", arguments[0])
	}

	command := exec.Command(arguments[0], arguments[1:]...)
	command.Env = slices.Concat(os.Environ(), environment, []string{"HOME=" + home})
	// The program gets a process group, but no session of its own. Linux may give all processes of a session together
	// no more processor time than one thread outside it, and a browser can't start on that while other tests run.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	child, err := launch.Logged(command, filepath.Join(home, "log"))
	harness.MustSucceed(t, err)

	t.Cleanup(func() {
		group := -command.Process.Pid            // a negative ID addresses the process group
		_ = syscall.Kill(group, syscall.SIGTERM) // it may have ended
		<-child.Ended
		_ = syscall.Kill(group, syscall.SIGKILL)
		if t.Failed() {
			t.Logf("%s wrote:\n%s", arguments[0], harness.Tail(filepath.Join(home, "log")))
		}
	})
}

// numberIn waits until file has a line with only a number, such as a port, and returns that.
func numberIn(t *testing.T, file string) (number string) {
	t.Helper()
	harness.Eventually(t, engineDeadline, "a number in "+file, func() error {
		content, err := os.ReadFile(file)
		for number = range strings.SplitSeq(string(content), "\n") {
			if number != "" && strings.Trim(number, "0123456789") == "" {
				return nil
			}
		}
		return fmt.Errorf("it has %q: %v", content, err)
	})
	return number
}

// freeAddress is for a program whose port has to be known before it starts.
func freeAddress(t *testing.T) *net.TCPAddr {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.MustSucceed(t, err)
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr)
}

// errFirefoxTimeout means that Firefox stopped waiting, for example for a page's load event.
var errFirefoxTimeout = errors.New("timeout in Firefox")

// startFirefox starts Firefox and opens a session. Firefox can miss the load event of a page that reloads itself, so
// Navigate returns without an error if the event doesn't come. The caller must wait for the page's content.
func startFirefox(t *testing.T) webDriver {
	capabilities := object{"timeouts": object{"pageLoad": (engineDeadline / 2).Milliseconds()}}
	send := launchFirefox(t)
	_, err := send("NewSession", capabilities)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		// Firefox waits for its own start page without a time limit. It has seen nothing of DEMS yet, so starting
		// again can't hide a bug in the console.
		t.Logf("starting Firefox again: %v", err)
		send = launchFirefox(t)
		_, err = send("NewSession", capabilities)
	}
	harness.MustSucceed(t, err)

	return func(command string, parameters object) (json.RawMessage, error) {
		value, err := send(command, parameters)
		if command == "Navigate" && errors.Is(err, errFirefoxTimeout) {
			t.Logf("continuing without the load event: %v", err)
			return nil, nil
		}
		return value, err
	}
}

// launchFirefox runs Firefox, and controls it with its own protocol, Marionette, because Debian has no geckodriver. A
// message is its length, a colon and JSON.
func launchFirefox(t *testing.T) webDriver {
	sink := httptest.NewServer(http.NotFoundHandler()) // a proxy that keeps Firefox from reaching other machines
	t.Cleanup(sink.Close)
	profile := t.TempDir()
	preferences := fmt.Appendf(nil, `user_pref("marionette.port", 0);
		user_pref("network.dns.disabled", true);
		user_pref("network.proxy.allow_bypass", false); user_pref("network.proxy.failover_direct", false);
		user_pref("network.proxy.type", 1);
		user_pref("network.proxy.http", "127.0.0.1"); user_pref("network.proxy.http_port", %[1]d);
		user_pref("network.proxy.ssl", "127.0.0.1"); user_pref("network.proxy.ssl_port", %[1]d);`,
		sink.Listener.Addr().(*net.TCPAddr).Port)
	harness.MustSucceed(t, os.WriteFile(filepath.Join(profile, "user.js"), preferences, 0o600))
	startProgram(t, profile, nil, "firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", profile)

	connection, err := net.Dial("tcp", "127.0.0.1:"+numberIn(t, filepath.Join(profile, "MarionetteActivePort")))
	harness.MustSucceed(t, err)
	t.Cleanup(func() { connection.Close() })
	reader := bufio.NewReader(connection)
	receive := func(into any) error {
		harness.MustSucceed(t, connection.SetReadDeadline(time.Now().Add(engineDeadline)))
		var length int
		if _, err := fmt.Fscanf(reader, "%d:", &length); err != nil {
			return err
		}
		return json.NewDecoder(io.LimitReader(reader, int64(length))).Decode(into)
	}
	harness.MustSucceed(t, receive(new(object))) // the greeting

	return func(command string, parameters object) (json.RawMessage, error) {
		// One ID is enough, because commands never overlap.
		const typeCommand, messageID = 0, 1
		message, _ := json.Marshal([]any{typeCommand, messageID, "WebDriver:" + command, parameters}) // it is plain data
		if _, err := fmt.Fprintf(connection, "%d:%s", len(message), message); err != nil {
			return nil, err
		}

		var failure object
		var result struct{ Value json.RawMessage }
		response := []any{nil, nil, &failure, &result} // it also begins with its type and ID
		if err := receive(&response); err != nil {
			return nil, fmt.Errorf("%s: %w", command, err)
		}
		if failure["error"] == "timeout" {
			return nil, fmt.Errorf("%s: %w: %v", command, errFirefoxTimeout, failure["message"])
		}
		if failure != nil {
			return nil, fmt.Errorf("%s: %v", command, failure["message"])
		}
		return result.Value, nil
	}
}

// startWebKit gives WebKit a screen of its own, because it has no headless mode.
func startWebKit(t *testing.T) webDriver {
	screen := t.TempDir()
	// With -displayfd 1, Xvfb chooses a free display, and prints its number.
	startProgram(t, screen, nil, "Xvfb", "-displayfd", "1", "-screen", "0", "1400x1000x24", "-nolisten", "tcp")
	// Use that display, and no GPU, D-Bus or accessibility service.
	environment := []string{
		"DISPLAY=:" + numberIn(t, filepath.Join(screen, "log")), "GDK_BACKEND=x11", "WEBKIT_DISABLE_COMPOSITING_MODE=1",
		"DBUS_SESSION_BUS_ADDRESS=disabled:", "NO_AT_BRIDGE=1",
	}
	address := freeAddress(t)
	startProgram(t, t.TempDir(), environment, "WebKitWebDriver", fmt.Sprint("--port=", address.Port))

	client := http.Client{Timeout: engineDeadline}
	post := func(path string, parameters object) (json.RawMessage, error) {
		body, _ := json.Marshal(parameters) // it is plain data
		response, err := client.Post(fmt.Sprint("http://", address, path), "application/json", bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()

		var result struct{ Value json.RawMessage }
		err = json.NewDecoder(response.Body).Decode(&result)
		if response.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", path, result.Value)
		}
		return result.Value, err
	}

	var session struct{ SessionID string }
	harness.Eventually(t, engineDeadline, "a session of WebKit", func() error {
		value, err := post("/session", object{"capabilities": object{}})
		if err != nil {
			return err
		}
		return json.Unmarshal(value, &session)
	})

	paths := map[string]string{"Navigate": "/url", "ExecuteScript": "/execute/sync", "PerformActions": "/actions"}
	return func(command string, parameters object) (json.RawMessage, error) {
		return post("/session/"+session.SessionID+paths[command], parameters)
	}
}
