//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// testPageNotices checks that managers and operators are told about problems of the servers, and that door staff are
// warned before their sign-in expires.
func testPageNotices(_ *testing.T, p *consoleProxy) {
	answer := func(pattern, body string) { p.on(pattern, answerWith(http.StatusOK, "application/json", body)) }
	answer("GET /v1/trouble", `{"trouble":"Tell whoever runs your servers that backups are not working."}`)
	answer("GET /v1/cluster", `{"leader":"n1","nodes":[{"id":"n1","state":"healthy","suffrage":"voter","applied":1,"digest":"00"}],
		"frontEnds":[{"id":"fe2","problems":[{"code":"backup_failing","detail":"The <b>copy</b> has failed."}]}],
		"problems":[{"code":"two_servers","detail":"Add a third."}]}`)

	w := p.open("TORM0001", desktopWidth)
	w.shows("backups are not working")
	w.auditLayouts("notice-trouble", "body")
	w.goToFragment("cluster")
	w.shows("The servers need attention.")
	w.shows("The <b>copy</b> has failed.")
	w.shows("Add a third.")

	// The warning appears in the last 7 days: not with 8 days left, but with 6.
	for days, wantNotices := range map[int]int{8: 0, 6: 1} {
		answer("GET /v1/identity", fmt.Sprintf(`{"authentication":"token","user":"TORD:gate-%d","role":"door","expires":%q}`,
			days, time.Now().AddDate(0, 0, days).Format(time.RFC3339)))
		w.do(chromedp.Reload())
		w.shows(fmt.Sprint("TORD:gate-", days))
		w.has(wantNotices, "#notices .note")
		if wantNotices > 0 {
			w.shows("Your sign-in expires on")
		}
	}
}
