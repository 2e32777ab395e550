package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/stored/bookmark"
)

// TestWebhookIDs stops the relay during its first attempt for each change, so that the next run sends that change again.
func TestWebhookIDs(t *testing.T) {
	const checked2, checked3 = "_2_0_CHECK2", "_3_0_CHECK3"

	for name, test := range map[string]struct {
		checkedFrom, cursor string
		want                []string
	}{
		"before the raise":     {want: []string{"_1_0", "_2_0", "_3_0"}},
		"across the raise":     {checkedFrom: "2.0", want: []string{"_1_0", checked2, checked3}},
		"a new relay":          {checkedFrom: "1.0", want: []string{"_1_0_CHECK1", checked2, checked3}},
		"a bookmark by hand":   {checkedFrom: "1.0", cursor: "1.0", want: []string{checked2, checked3}},
		"upgraded, and raised": {checkedFrom: "2.0", cursor: "1.0 " + someCluster, want: []string{checked2, checked3}},
		// The relay of 0.12.0 may have sent 2.0 already.
		"raised, and upgraded": {checkedFrom: "1.0", cursor: "1.0 " + someCluster, want: []string{"_2_0", checked3}},
	} {
		t.Run(name, func(t *testing.T) {
			getenv, checks := serveThreeChanges(t, test.checkedFrom)
			received, stops := make(chan string, 2*len(test.want)), make(chan context.CancelFunc, 1)
			arguments, cursor := relayTo(t, func(id string, _ []byte) int {
				received <- checks.Replace(id)
				if isSecondAttempt := len(received)%2 == 0; isSecondAttempt {
					return http.StatusNoContent
				}
				(<-stops)()
				return http.StatusServiceUnavailable
			})
			if err := os.WriteFile(cursor, []byte(test.cursor), 0o600); err != nil {
				t.Fatal(err)
			}

			var want []string
			for _, id := range test.want {
				want = append(want, id, id)
				ctx, stop := context.WithCancel(t.Context())
				stops <- stop
				run(ctx, arguments, nil, io.Discard, io.Discard, getenv)
			}
			run(t.Context(), arguments, nil, io.Discard, io.Discard, getenv)

			var attempts []string
			for len(received) > 0 {
				attempts = append(attempts, <-received)
			}
			if !slices.Equal(attempts, want) {
				t.Errorf("the IDs are %q, want %q", attempts, want)
			}
		})
	}
}

// serveThreeChanges returns the environment for a front end that has the changes 1.0, 2.0 and 3.0. checks replaces
// their check values with CHECK1 and so on.
func serveThreeChanges(t *testing.T, checkedFrom string) (getenv func(string) string, checks *strings.Replacer) {
	line := func(index uint64) string {
		return strings.Replace(removal(1), `"1.0"`, fmt.Sprintf(`"%d.0"`, index), 1)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Cluster", someCluster)
		w.Header().Set("Dems-Position", "3.0")
		w.Header().Set("Dems-Checked-From", checkedFrom)
		after, _, _ := bookmark.Parse(request.FormValue("after"))
		for index := after.Index + 1; index <= 3; index++ {
			fmt.Fprint(w, line(index))
		}
	}))
	t.Cleanup(server.Close)

	var pairs []string
	at := time.Date(2031, 5, 1, 9, 0, 0, 0, time.UTC) // see removal
	for index := uint64(1); index <= 3; index++ {
		pairs = append(pairs, bookmark.OfChange(someCluster, dems.Position{Index: index}, at), fmt.Sprint("CHECK", index))
	}
	return func(name string) string { return map[string]string{"DEMS_ENDPOINTS": server.URL}[name] }, strings.NewReplacer(pairs...)
}
