package client_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
)

const (
	exportedEvent   = `{"kind":"event","eventID":"TORM100519","eventType":"seminar","capacity":3,"title":"=1+1"}` + "\n"
	exportedBooking = `{"kind":"booking","customerID":"MTLC0001","eventID":"TORM100519","eventType":"seminar"}` + "\n"
)

func exportAnswer() *http.Response {
	return linesAnswer(iotest.OneByteReader(strings.NewReader(exportedEvent+exportedBooking)), "812.3")
}

func TestExportFailsOverBeforeItsFirstLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			if request.URL.Host == "fe1.test" {
				return cutOff(request, exportAnswer(), 10, true), nil
			}

			answer := exportAnswer()
			body := answer.Body
			answer.Body = io.NopCloser(readerFunc(func(buffer []byte) (int, error) {
				if err := request.Context().Err(); err != nil {
					return 0, err
				}
				return body.Read(buffer)
			}))
			return answer, nil
		}, nil)

		var lines []dems.ExportLine
		exported, err := api.Export(t.Context(), func(line dems.ExportLine) error {
			lines = append(lines, line)
			time.Sleep(time.Hour) // a slow caller is no dead connection
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		want := client.Exported{Cluster: "c1", Position: dems.Position{Index: 812, Offset: 3}, Lines: 2}
		if *exported != want || lines[0].Event.Details.Title != "=1+1" || lines[1].Customer != userID(t, "MTLC0001") {
			t.Errorf("got %+v with %+v", exported, lines)
		}
	})
}

func TestExportNeverRepeatsALine(t *testing.T) {
	for _, bytes := range []int{len(exportedEvent), len(exportedEvent) + 9} {
		api := clientOf(t, func(request *http.Request) (*http.Response, error) {
			return cutOff(request, exportAnswer(), int64(bytes), false), nil
		}, nil)

		lines := 0
		_, err := api.Export(t.Context(), func(dems.ExportLine) error {
			lines++
			return nil
		})
		wantError(t, err, dems.Unavailable)
		check(t, nil, 1, lines)
	}
}

func TestExportReturnsTheCallersError(t *testing.T) {
	api := clientOf(t, func(*http.Request) (*http.Response, error) { return exportAnswer(), nil }, nil)
	full := errors.New("the disk is full")

	_, err := api.Export(t.Context(), func(dems.ExportLine) error { return full })
	if err != full {
		t.Errorf("got %v", err)
	}
}
