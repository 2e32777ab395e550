package client_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"dems"
	"dems/client"
)

func TestBookmarkIsKeptUntilThePositionMoves(t *testing.T) {
	more := []string{"Dems-More", "true"}
	answers := []*http.Response{
		linesAnswer(http.NoBody, "2.0", append(more, "Dems-Bookmark", "2.0-bbbbbbbb")...),
		linesAnswer(http.NoBody, "2.0", more...),
		linesAnswer(strings.NewReader(changeLine(3)), "3.0", more...),
		linesAnswer(http.NoBody, "3.0", append(more, "Dems-Bookmark", "3.0-cccccccc")...),
		problemAnswer(410, dems.HistoryGone),
	}
	var asked, got []string
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		asked = append(asked, request.URL.Query().Get("after"))
		return answers[len(asked)-1], nil
	}, nil)

	for page, err := range api.ChangePages(t.Context(), client.ChangesQuery{Bookmark: "1.0-aaaaaaaa"}) {
		if err != nil {
			wantError(t, err, dems.HistoryGone)
			break
		}
		got = append(got, page.Bookmark)
	}

	check(t, nil, "[1.0-aaaaaaaa 2.0-bbbbbbbb 2.0-bbbbbbbb 3.0 3.0-cccccccc]", fmt.Sprint(asked))
	check(t, nil, []string{"2.0-bbbbbbbb", "2.0-bbbbbbbb", "", "3.0-cccccccc"}, got)
}

func TestDamagedBookmarkIsNotSent(t *testing.T) {
	_, err := indexesOf(t, clientOf(t, silence, nil), client.ChangesQuery{Bookmark: "1.0-aa"}, 1)
	wantError(t, err, dems.MalformedRequest)
}
