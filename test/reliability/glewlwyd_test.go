//go:build linux

package reliability

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
	"dems/test/testport"
)

const (
	// accessTokenLifetime is short, so that a test can outlast several tokens.
	accessTokenLifetime = 6 * time.Second
	// employeePassword is the password of everyone who is added to the provider.
	employeePassword = "correct horse"
)

// prepareGlewlwyd is a script that creates the database and the keys in a copy of glewlwydRoot. Glewlwyd doesn't serve
// files through symbolic links, so the script also copies its pages.
const prepareGlewlwyd = `chroot . sqlite3 glewlwyd.db < usr/share/dbconfig-common/data/glewlwyd/install/sqlite3
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=Glewlwyd -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt
openssl genrsa -out signing.key 2048
openssl rsa -in signing.key -pubout -out signing.pub
rm usr/share/glewlwyd/webapp/config.json
cp --recursive --dereference usr/share/glewlwyd/webapp usr/share/glewlwyd/templates/config.json .
mv config.json webapp
`

// glewlwydConfig is the configuration file. Its arguments are the port and the URL.
const glewlwydConfig = `port = %s
external_url = %q
bind_address = "127.0.0.1"
use_secure_connection = true
secure_connection_key_file = "/tls.key"
secure_connection_pem_file = "/tls.crt"
cookie_secure = 1
api_prefix = "api"
login_url = "login.html"
log_mode = "console"
log_level = "DEBUG"
hash_algorithm = "SHA512"
database = { type = "sqlite3"; path = "/glewlwyd.db"; }
user_module_path = "/usr/lib/glewlwyd/user"
client_module_path = "/usr/lib/glewlwyd/client"
user_auth_scheme_module_path = "/usr/lib/glewlwyd/scheme"
plugin_module_path = "/usr/lib/glewlwyd/plugin"
static_files_path = "/webapp/"
static_files_mime_types = (
	{ extension = ".html"; mime_type = "text/html"; },
	{ extension = ".css"; mime_type = "text/css"; },
	{ extension = ".js"; mime_type = "application/javascript"; },
	{ extension = ".json"; mime_type = "application/json"; })
`

// object is a JSON object for Glewlwyd's API.
type object = map[string]any

// glewlwyd is Debian's Glewlwyd, an OpenID Connect provider. It serves HTTPS on loopback, with a self-signed certificate.
type glewlwyd struct {
	t          *testing.T
	root, host string
	admin      *http.Client // has the administrator's session
}

// glewlwydRoot returns a directory with Glewlwyd and all that it depends on. The packages are only unpacked, so their
// installers start nothing.
func glewlwydRoot(t *testing.T) string {
	root := inCache(t, "bookworm-glewlwyd")
	bootstrapOnce(t, root, "--variant=extract", "--include=glewlwyd,dbconfig-no-thanks")
	return root
}

// startGlewlwyd starts a provider in a temporary directory, and registers the console at consoleURL with it.
func startGlewlwyd(t *testing.T, consoleURL string) *glewlwyd {
	g := &glewlwyd{t: t, root: filepath.Join(t.TempDir(), "glewlwyd"), host: testport.Address(t)}
	harness.RunTool(t, "", "cp", "--archive", glewlwydRoot(t), g.root)
	harness.RunTool(t, g.root, "sh", "-ec", prepareGlewlwyd)
	_, port, err := net.SplitHostPort(g.host)
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, os.WriteFile(g.root+"/glewlwyd.conf", fmt.Appendf(nil, glewlwydConfig, port, g.url()), 0o600))

	var log bytes.Buffer
	server := exec.Command("chroot", g.root, "glewlwyd", "--config-file=/glewlwyd.conf")
	server.Stdout = &log
	server.Stderr = &log
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	harness.MustSucceed(t, server.Start())
	t.Cleanup(func() {
		_ = server.Process.Kill() // fails if it has exited, which the log explains
		_ = server.Wait()
		if t.Failed() {
			t.Logf("Glewlwyd's log:\n%s", &log)
		}
	})

	g.signInAsAdmin()
	g.enableOpenIDConnect()
	g.call(http.MethodPost, "/client/", object{
		"client_id": "dems-console", "name": "Tickets", "enabled": true, "confidential": false, "scope": []string{},
		"redirect_uri": []string{consoleURL}, "authorization_type": []string{"code", "refresh_token"},
	})
	return g
}

func (g *glewlwyd) url() string    { return "https://" + g.host }
func (g *glewlwyd) issuer() string { return g.url() + "/api/oidc" }

func (g *glewlwyd) read(name string) string {
	content, err := os.ReadFile(filepath.Join(g.root, name))
	harness.MustSucceed(g.t, err)
	return string(content)
}

func (g *glewlwyd) signInAsAdmin() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.read("tls.crt")))
	jar, err := cookiejar.New(nil)
	harness.MustSucceed(g.t, err)
	g.admin = &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}

	harness.Eventually(g.t, time.Minute, "Glewlwyd starts", func() error {
		return g.try(http.MethodPost, "/auth/", object{"username": "admin", "password": "password"}) // as in every new database
	})
}

// enableOpenIDConnect adds the scope dems, and puts each user's property dems_user into the access tokens. The provider
// demands PKCE, and accepts each refresh token only once.
func (g *glewlwyd) enableOpenIDConnect() {
	g.call(http.MethodPost, "/scope/", object{
		"name": "dems", "display_name": "Tickets", "description": "Use DEMS", "password_required": true, "scheme": object{},
	})
	g.call(http.MethodPut, "/mod/user/database", object{
		"module": "database", "display_name": "Employees", "order_rank": 0, "readonly": false,
		"parameters": object{
			"use-glewlwyd-connection": true,
			"data-format":             object{"dems_user": object{"read": true, "write": true, "profile-write": false}},
		},
	})
	g.call(http.MethodPut, "/mod/user/database/reset", nil)
	g.call(http.MethodPost, "/mod/plugin/", object{
		"module": "oidc", "name": "oidc", "display_name": "OpenID Connect",
		"parameters": object{
			"iss":                       g.issuer(),
			"jwt-type":                  "rsa",
			"jwt-key-size":              "256",
			"key":                       g.read("signing.key"),
			"cert":                      g.read("signing.pub"),
			"jwks-show":                 true,
			"access-token-duration":     int(accessTokenLifetime.Seconds()),
			"refresh-token-duration":    3600,
			"refresh-token-one-use":     "always",
			"code-duration":             600,
			"auth-type-code-enabled":    true,
			"auth-type-refresh-enabled": true,
			"pkce-allowed":              true,
			"pkce-mandatory":            true,
			"additional-parameters":     []object{{"user-parameter": "dems_user", "token-parameter": "dems_user"}},
		},
	})
}

// employee is an account at the provider.
type employee struct {
	name     string
	demsUser string // "" if the administrator has assigned no user ID
}

func (e employee) account(enabled bool) object {
	account := object{"username": e.name, "password": employeePassword, "enabled": enabled, "scope": []string{"openid", "dems"}}
	if e.demsUser != "" {
		account["dems_user"] = e.demsUser
	}
	return account
}

func (g *glewlwyd) add(e employee) { g.call(http.MethodPost, "/user/", e.account(true)) }

// disable disables the account of e and revokes its refresh tokens, as the manual advises. Glewlwyd doesn't check
// whether an account is enabled when it renews a token.
func (g *glewlwyd) disable(e employee) {
	g.call(http.MethodPut, "/user/"+e.name, e.account(false))
	g.call(http.MethodDelete, "/oidc/token/?impersonate="+e.name, nil)
}

// logIn takes e through the provider's pages, which p is about to show, and back to the console.
func (g *glewlwyd) logIn(p phone, e employee) {
	g.t.Helper()
	p.await("#username", `(field) => { field.focus(); return true; }`)
	p.do(chromedp.KeyEvent(e.name + kb.Tab + employeePassword + kb.Enter))
	p.await("#grant-dems", `(box) => { box.click(); return true; }`)
	p.tapText("Grant access")
	p.awaitText("body", "Connection to Tickets")
	p.tapText("Continue")
}

// call sends a request to the administrator's API, and expects it to succeed.
func (g *glewlwyd) call(method, path string, body object) {
	g.t.Helper()
	harness.MustSucceed(g.t, g.try(method, path, body))
}

func (g *glewlwyd) try(method, path string, body object) error {
	encoded, err := json.Marshal(body)
	harness.MustSucceed(g.t, err)
	request, err := http.NewRequestWithContext(g.t.Context(), method, g.url()+"/api"+path, bytes.NewReader(encoded))
	harness.MustSucceed(g.t, err)
	request.Header.Set("Content-Type", "application/json")

	response, err := g.admin.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // only for the message
		return fmt.Errorf("%s %s: %s %s", method, path, response.Status, text)
	}
	return nil
}
