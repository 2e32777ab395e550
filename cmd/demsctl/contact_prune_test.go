package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"dems/cmd/internal/cli"
)

func TestPruneSparesAGuestWhoBooksAfterThePreview(t *testing.T) {
	t.Parallel()
	frontEnd := newFrontEnd(t)
	b := boxOfficeAt(t, frontEnd.URL)
	b.run(cli.ExitDone, "event add seminar/TOR:late --date 2099-12-31 --capacity 9", "")
	b.run(cli.ExitDone, "contact put TORC:1 --name Ann", "")
	b.run(cli.ExitDone, "contact put TORC:2 --name Bob", "")

	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/contact-writes" {
			b.attempt("book seminar/TOR:late --customer TORC:1", "")
		}
		frontEnd.ServeHTTP(w, r)
	}))
	defer proxy.Close()

	boxOfficeAt(t, proxy.URL).expect(cli.ExitDone, "contact prune --before 2099-12-01 -o json", "yes\n",
		`{"dryRun":false,"customerIDs":["TORC:1","TORC:2"],"erased":1,"spared":1}`+"\n")
	left, _ := b.run(cli.ExitDone, "contact show TORC:1", "")
	wantAll(t, left, "Ann")
}
