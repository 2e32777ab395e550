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

// Client says what a buyer fetches before it orders.
type Client string

const (
	// Page is a first visit to the console: its files, and the API calls with which it shows the programme.
	Page Client = "page"
	// Files is API, after the files of the console. It shows what those alone cost.
	Files Client = "files"
	// API asks for one page of events.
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

// pageFiles returns the files that each buyer fetches. It finds them in the page of the version that is measured.
func (c *Crowd) pageFiles(ctx context.Context) (rounds [][]string, err error) {
	if c.Client == API {
		return nil, nil
	}
	return visit.Files(func(path string) ([]byte, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Office+path, nil)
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
			return nil, fmt.Errorf("%s: %s", path, response.Status)
		}
		return io.ReadAll(response.Body)
	})
}

// browse does what a buyer does between connecting and ordering.
func (c *Crowd) browse(conn *conn, files [][]string, customer, token string) error {
	if err := conn.fetch(files, browserFields); err != nil {
		return err
	}
	if c.Client != Page {
		_, err := conn.ask(http.MethodGet, "/v1/events?eventType=seminar", token, "")
		return err
	}
	fields := append(slices.Clip(browserFields), [2]string{"authorization", "Bearer " + token})
	return conn.fetch(visit.Reads(customer, time.Now().Format(time.DateOnly)), fields)
}
