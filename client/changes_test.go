package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
)

// transportFunc answers requests without a network, so that it works in a bubble.
type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(buffer []byte) (int, error) { return f(buffer) }

// clientOf returns a client of two front ends that both answer by a function.
func clientOf(t *testing.T, answer transportFunc, token func(dems.UserID) (string, error)) *client.Client {
	return newClient(t, client.Config{
		Endpoints: []string{"http://fe1.test", "http://fe2.test"}, RoundTripper: answer, Token: token,
	})
}

// linesAnswer returns a success of the cluster c1, with further headers in pairs.
func linesAnswer(body io.Reader, position string, pairs ...string) *http.Response {
	header := http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-Cluster": {"c1"}, "Dems-Position": {position}}
	for pair := range slices.Chunk(pairs, 2) {
		header.Set(pair[0], pair[1])
	}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(body)}
}

func problemAnswer(status int, code dems.Code, pairs ...string) *http.Response {
	body := strings.NewReader(fmt.Sprintf(`{"code":%q}`, code))
	answer := linesAnswer(body, "", append(pairs, "Content-Type", "application/problem+json")...)
	answer.StatusCode = status
	return answer
}

func changeLine(index uint64) string {
	return fmt.Sprintf(`{"id":"%d.0","time":"2019-05-01T09:00:00Z","op":"closeSales","later":1}`+"\n", index)
}

// pageOf answers as a front end does whose changes are 1.0, 2.0 and so on up to the last.
func pageOf(request *http.Request, last uint64) *http.Response {
	query := request.URL.Query()
	after, _ := dems.ParsePosition(query.Get("after"))
	limit, _ := strconv.ParseUint(query.Get("limit"), 10, 64)
	end := min(after.Index+limit, last)

	var body bytes.Buffer
	for index := after.Index + 1; index <= end; index++ {
		body.WriteString(changeLine(index))
	}
	return linesAnswer(&body, dems.Position{Index: end}.String(), "Dems-More", strconv.FormatBool(end < last))
}

// cutOff lets a body end after some bytes: with an error, or by saying nothing more.
func cutOff(request *http.Request, answer *http.Response, bytes int64, silently bool) *http.Response {
	end := readerFunc(func([]byte) (int, error) {
		if silently {
			<-request.Context().Done()
			return 0, context.Cause(request.Context())
		}
		return 0, io.ErrUnexpectedEOF
	})
	answer.Body = io.NopCloser(io.MultiReader(io.LimitReader(answer.Body, bytes), end))
	return answer
}

func silence(request *http.Request) (*http.Response, error) {
	<-request.Context().Done()
	return nil, context.Cause(request.Context())
}

// indexesOf reads changes up to an error or a number of them.
func indexesOf(t *testing.T, api *client.Client, query client.ChangesQuery, most int) (indexes []uint64, _ error) {
	for change, err := range api.Changes(t.Context(), query) {
		if err != nil {
			return indexes, err
		}

		indexes = append(indexes, change.ID.Index)
		if len(indexes) == most {
			break
		}
	}
	return indexes, nil
}

func TestFollowerHasNoGapAndNoRepeat(t *testing.T) {
	const last = 60

	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			api := clientOf(t, func(request *http.Request) (*http.Response, error) {
				switch fault := random.IntN(8); fault {
				case 0:
					return nil, syscall.ECONNREFUSED
				case 1:
					return silence(request)
				case 2:
					return problemAnswer(503, dems.NoMajority), nil
				case 3, 4:
					return cutOff(request, pageOf(request, last), random.Int64N(300), fault == 3), nil
				case 5: // a cache answers with the first page
					request.URL.RawQuery = "limit=3"
				}
				return pageOf(request, last), nil
			}, nil)

			got, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 4}, last)
			for i, index := range got {
				if index != uint64(i+1) {
					t.Fatalf("seed %d: got %v", seed, got)
				}
			}
			check(t, err, last, len(got))
		})
	}
}

func TestChangesEndWithTheLastPage(t *testing.T) {
	var asked []string
	answers := []*http.Response{
		linesAnswer(strings.NewReader(changeLine(8)), "9.4", "Dems-More", "true"),
		linesAnswer(http.NoBody, "20.0", "Dems-More", "true"), // the filters have left everything out
		linesAnswer(strings.NewReader(changeLine(21)), "22.0"),
	}
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		asked = append(asked, request.URL.RawQuery)
		return answers[len(asked)-1], nil
	}, nil)

	event := eventKey(t, dems.Seminar, "TORM100519")
	query := client.ChangesQuery{
		FromNow: true, City: event.ID.City, Type: event.Type, ID: event.ID, Customer: userID(t, "MTLC0001"),
	}
	var lines string
	for page, err := range api.ChangePages(t.Context(), query) {
		if err != nil {
			t.Fatal(err)
		}
		lines += fmt.Sprintf("%s %s %s\n", page.Cluster, page.Position, page.Lines)
	}

	line := func(index uint64) string { return strings.TrimSpace(changeLine(index)) }
	check(t, nil, "c1 9.4 ["+line(8)+"]\nc1 20.0 []\nc1 22.0 ["+line(21)+"]\n", lines)
	for i, after := range []string{"now", "9.4", "20.0"} {
		check(t, nil, "after="+after+"&city=TOR&customerID=MTLC0001&eventID=TORM100519&eventType=seminar", asked[i])
	}
}

func TestFollowerStops(t *testing.T) {
	for name, test := range map[string]struct {
		second  func() *http.Response
		code    dems.Code
		changed bool
	}{
		"trimmed": {
			func() *http.Response { return problemAnswer(410, dems.HistoryGone) },
			dems.HistoryGone, false,
		},
		"restored, and behind": {
			func() *http.Response { return problemAnswer(410, dems.HistoryGone, "Dems-Cluster", "c2") },
			dems.HistoryGone, true,
		},
		"restored, and ahead": {
			func() *http.Response {
				return linesAnswer(strings.NewReader(changeLine(2)), "2.0", "Dems-Cluster", "c2")
			},
			dems.HistoryGone, true,
		},
		"revoked": {
			func() *http.Response { return problemAnswer(401, dems.Unauthenticated) },
			dems.Unauthenticated, false,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			api := clientOf(t, func(request *http.Request) (*http.Response, error) {
				if request.URL.Query().Has("after") {
					return test.second(), nil
				}
				return pageOf(request, 1), nil
			}, nil)

			got, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 1}, 2)
			changed := errors.Is(err, client.ErrClusterChanged)
			if len(got) != 1 || dems.CodeOf(err) != test.code || changed != test.changed {
				t.Errorf("%s: %v, %v", name, got, err)
			}
		})
	}
}

func TestFollowerTakesARenewedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := []string{"first", "expired", "", "renewed"}
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			if request.Header.Get("Authorization") == "Bearer expired" {
				return problemAnswer(401, dems.Unauthenticated), nil
			}
			return pageOf(request, 2), nil
		}, func(dems.UserID) (token string, _ error) {
			token, tokens = tokens[0], tokens[1:]
			return token, nil
		})

		got, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 1}, 2)
		check(t, err, "[1 2] []", fmt.Sprint(got, tokens))
	})
}

func TestFollowerNoticesADeadConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			if request.URL.Host == "fe1.test" && request.URL.Query().Get("wait") == "10s" {
				return silence(request)
			}
			return pageOf(request, 2), nil
		}, nil)

		started := time.Now()
		got, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 1}, 2)
		check(t, err, "[1 2] 13s", fmt.Sprint(got, time.Since(started)))
	})
}

func TestOnlyAFollowerOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			if time.Since(started) < 5*time.Minute {
				return problemAnswer(503, dems.Unavailable, "Retry-After", "1"), nil
			}
			return pageOf(request, 1), nil
		}, nil)

		_, err := indexesOf(t, api, client.ChangesQuery{Limit: 1}, 1)
		wantError(t, err, dems.Unavailable)
		if took := time.Since(started); took > client.DefaultConfig().Timeout {
			t.Errorf("giving up took %v", took)
		}

		got, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 1}, 1)
		check(t, err, "[1]", fmt.Sprint(got))
	})
}

func TestFollowerPausesIfNobodyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started, requests := time.Now(), uint64(0)
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			requests++
			return pageOf(request, requests/12), nil
		}, nil)

		_, err := indexesOf(t, api, client.ChangesQuery{Follow: true, Limit: 1}, 1)
		check(t, err, 5*time.Second, time.Since(started))
	})
}

func TestFollowerEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)

		var errs []error
		for _, err := range clientOf(t, silence, nil).Changes(ctx, client.ChangesQuery{Follow: true}) {
			errs = append(errs, err)
		}
		if len(errs) != 1 || !errors.Is(errs[0], context.Canceled) {
			t.Errorf("got %v", errs)
		}
	})
}
