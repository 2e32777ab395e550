package client_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/client"
)

// A proxy can end an answer as if it were complete when the front end dies.
func TestPageThatIsCutCleanlyIsAskedForAgain(t *testing.T) {
	whole := changeLine(1) + changeLine(2) + changeLine(3)

	for length := range len(whole) {
		synctest.Test(t, func(t *testing.T) {
			body := whole[:length]
			api := clientOf(t, func(*http.Request) (*http.Response, error) {
				answer := linesAnswer(strings.NewReader(body), "3.0", "Dems-Count", "3")
				body = whole
				return answer, nil
			}, nil)

			got, err := indexesOf(t, api, client.ChangesQuery{}, 4)
			check(t, err, "[1 2 3]", fmt.Sprint(got))
		})
	}
}

func TestPageThatIsAlwaysCutIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := clientOf(t, func(*http.Request) (*http.Response, error) {
			return linesAnswer(strings.NewReader(changeLine(1)), "3.0", "Dems-Count", "3"), nil
		}, nil)

		got, err := indexesOf(t, api, client.ChangesQuery{}, 4)
		wantError(t, err, dems.Unavailable)
		if len(got) > 0 || !strings.Contains(err.Error(), "1 of 3 changes") {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
