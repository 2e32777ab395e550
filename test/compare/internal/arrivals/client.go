package arrivals

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"dems/test/internal/visit"
)

// Client says what kind of program the visitors use.
type Client string

const (
	// Page is the console in a browser with an empty cache. It makes all the requests of package visit.
	Page Client = "page"
	// Files is API, after the files of the console. It shows what those alone cost.
	Files Client = "files"
	// API checks its token when it arrives. When sales open, it reads the seat map and orders. It never polls.
	API Client = "api"
)

// Clients lists all of them.
var Clients = []Client{Page, Files, API}

// browserFields are the headers that Chromium adds to every request, or that decide what it gets.
var browserFields = [][2]string{
	{"user-agent", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"},
	{"accept", "*/*"}, {"accept-encoding", "gzip, deflate, br, zstd"}, {"accept-language", "en-GB,en;q=0.9"},
	{"sec-fetch-site", "same-origin"}, {"sec-fetch-mode", "cors"},
}

// apiFields are the headers of an ordinary HTTP library.
var apiFields = [][2]string{{"user-agent", "Go-http-client/2.0"}, {"accept-encoding", "gzip"}}

// script is what each visitor does.
type script struct {
	visit.Recording
	files  [][]string  // the paths of the console's files, in rounds
	fields [][2]string // the headers of every request
	isPage bool
	today  string
}

// script returns that of c.Client. It finds the console's files in the page of the version that is measured.
func (c *Crowd) script(ctx context.Context) (_ *script, err error) {
	s := &script{Recording: c.Recording, fields: browserFields, isPage: true}
	if c.Client != Page {
		get := func(path string) visit.Step {
			return visit.Step{{Requests: []visit.Request{{Method: http.MethodGet, Path: path}}}}
		}
		calls := visit.Recording{Arrival: get("/v1/identity"), MapOpening: get(visit.SalePath + "/places"), Order: c.Recording.Order}
		s = &script{Recording: calls, fields: apiFields}
	}
	s.today = time.Now().Format(time.DateOnly)
	s.fields = slices.Clip(s.fields) // all visitors append to it

	if c.Client != API {
		s.files, err = visit.Files(func(path string) ([]byte, error) { return download(ctx, c.Office+path) })
	}
	return s, err
}

func download(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}
