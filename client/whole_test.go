package client_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/client"
	"dems/test/cutproxy"
)

// A caller makes a call, and returns what it learns from it.
type caller func(t *testing.T, api *client.Client) (string, error)

// TestCutAnswersAreNotTakenForWhole cuts every answer at every line. The client asks again and returns all, or it
// returns an error that says to try later.
func TestCutAnswersAreNotTakenForWhole(t *testing.T) {
	for _, test := range []struct {
		name    string
		read    caller
		isFinal bool // the client cannot ask again
	}{
		{name: "changes", read: readChangeIDs},
		{name: "export", read: readExport, isFinal: true},
		{name: "log", read: readCityLog},
		{name: "batch", read: readBatch},
		{name: "backup", read: readBackup},
		{name: "lists", read: readLists},
		{name: "booking", read: bookingOf("TORC0009")},
		{name: "refusal", read: bookingOf("TORC0001")},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for _, dies := range []bool{false, true} {
					expectWhole(t, test.read, dies, dies || test.isFinal)
				}
			})
		})
	}
}

func expectWhole(t *testing.T, read caller, dies, mayFail bool) {
	var want string
	for proxy := range cutproxy.Every(t) {
		proxy.FrontEnd, proxy.Dies = cutproxy.NewFrontEnd(t), dies
		config := client.Config{Endpoints: []string{"http://127.0.0.1"}, User: userID(t, "TORM0001"), RoundTripper: proxy}

		got, err := read(t, newClient(t, config))
		passes := dems.CodeOf(err) == dems.Unavailable || dems.CodeOf(err) == dems.Indeterminate
		switch {
		case err == nil && !proxy.HasCut():
			want = got
		case err == nil && got != want:
			t.Errorf("%v: got %s, want %s", proxy, got, want)
		case err != nil && !(mayFail && passes && proxy.HasCut()):
			t.Errorf("%v: %v", proxy, err)
		}
	}
}

func readChangeIDs(t *testing.T, api *client.Client) (ids string, err error) {
	for change, err := range api.Changes(t.Context(), client.ChangesQuery{Limit: 3}) {
		if err != nil {
			return "", err
		}
		ids += change.ID.String() + " "
	}
	return ids, nil
}

func readExport(t *testing.T, api *client.Client) (string, error) {
	var lines []byte
	_, err := api.Export(t.Context(), func(line dems.ExportLine) error {
		lines = line.AppendJSON(lines)
		return nil
	})
	return string(lines), err
}

func readCityLog(t *testing.T, api *client.Client) (lengths string, err error) {
	for from := uint64(0); ; {
		page, err := api.CityLog(t.Context(), api.User().City, from)
		if err != nil || len(page.Records) == 0 {
			return lengths, err
		}

		for _, record := range page.Records {
			lengths += fmt.Sprint(len(record), " ")
		}
		from += uint64(len(page.Records))
	}
}

func readBatch(t *testing.T, api *client.Client) (answers string, err error) {
	const book = `{"op":"bookEvent","customerID":"TORC0009","eventID":"TORM100531","eventType":"seminar"}` + "\n"
	lines := book + book + strings.Replace(book, "bookEvent", "cancelEvent", 1)

	for answer, err := range api.BatchLines(t.Context(), strings.NewReader(lines)) {
		if err != nil {
			return "", err
		}
		answers += fmt.Sprintln(answer.Line, answer.Status)
	}
	return answers, nil
}

func readBackup(t *testing.T, api *client.Client) (string, error) {
	folder := t.TempDir()
	path := filepath.Join(folder, "backup")

	if _, err := api.SaveBackup(t.Context(), path, client.SaveOptions{}); err != nil {
		if left, _ := os.ReadDir(folder); len(left) > 0 {
			t.Errorf("a failed backup leaves %v", left)
		}
		return "", err
	}

	view, err := client.VerifyBackup(path)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(view.Records), nil
}

func readLists(t *testing.T, api *client.Client) (string, error) {
	list, err := api.ListEventAvailability(t.Context(), dems.Seminar)
	if err != nil {
		return "", err
	}
	page, err := api.Browse(t.Context(), dems.Browse{})
	if err != nil {
		return "", err
	}
	registry, err := api.Registry(t.Context())
	if err != nil {
		return "", err
	}
	return fmt.Sprint(len(list.Events), len(page.Events), len(registry.Cities)), nil
}

func bookingOf(customer string) caller {
	return func(t *testing.T, api *client.Client) (string, error) {
		id, _ := dems.ParseEventID("TORM100531")

		result, err := api.BookEvent(t.Context(), userID(t, customer), dems.EventKey{Type: dems.Seminar, ID: id})
		switch {
		case dems.CodeOf(err) == dems.AlreadyBooked:
			return "refused", nil
		case err != nil:
			return "", err
		}
		return result.Outcome.String(), nil
	}
}
