//go:build linux

package release

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems/backup"
	"dems/internal/importing/importer"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// A view is all that a cluster shows of its stored data. Each key names a request, and its value has the response.
type view map[string][]any

// referenceView returns what the last release shows of a copy of the data, after an operator has raised the level.
func referenceView(t *testing.T, data storedData) view {
	c := data.prepare(t, lastReleased(t, "demsd"))
	defer c.Close()
	startAll(c)
	harness.Eventually(t, harness.ReadyDeadline, "a raise by hand", func() error { // it needs a response from every server
		got := harness.RunProgram(t, "env", "DEMS_KEY="+c.TokenKey(), lastReleased(t, "demsctl"),
			"--endpoint", c.URL, "--log-dir", "none", "cluster", "upgrade", "--yes")
		if got.Status != exitOK {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
	awaitLevel(&c.Cluster, harness.LastRelease.Level)
	return viewOf(&c.Cluster, data, func() string { return lastReleased(t, "demsmirror") })
}

// expectView compares what c shows with want. It must come before the first write to c.
func expectView(c *harness.Cluster, data storedData, want view) {
	got := viewOf(c, data, func() string { return harness.Demsmirror(c.T) })
	if gotKeys, wantKeys := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(gotKeys, wantKeys) {
		c.T.Errorf("this code has\n%q\nthe last release:\n%q", gotKeys, wantKeys)
	}

	for request := range want {
		gotLines, wantLines := encodeLines(c.T, got[request]), encodeLines(c.T, want[request])
		for i := range min(len(gotLines), len(wantLines)) {
			if gotLines[i] != wantLines[i] {
				c.T.Errorf("%s, value %d:\n%s\nthe last release:\n%s", request, i, gotLines[i], wantLines[i])
				break
			}
		}
	}
}

// encodeLines returns each of values as JSON, and then a line that marks the end.
func encodeLines(t *testing.T, values []any) (lines []string) {
	for _, value := range values {
		line, err := json.Marshal(value)
		harness.MustSucceed(t, err)
		lines = append(lines, string(line))
	}
	return append(lines, "(no more)")
}

// viewer collects a view.
type viewer struct {
	*harness.Cluster
	data        storedData
	view        view
	frozenIndex uint64 // of the last log entry in the release's backup
}

func viewOf(c *harness.Cluster, data storedData, demsmirror func() string) view {
	v := &viewer{Cluster: c, data: data, view: view{}, frozenIndex: indexOfBackup(c.T, backupFileOf(c.T, data.Release))}
	v.awaitExpiries()
	v.awaitPages()
	v.addKeys()
	v.addSales()
	v.addHistory()
	if data.Release != prototype {
		v.addTokens()
		v.addRetry()
	}
	if data.Level >= 2 {
		v.addCursors()
	}
	if data.HasMirror() && !data.isCopy {
		v.addMirror(demsmirror())
	}

	for _, values := range v.view {
		v.mask(values)
	}
	return v.view
}

// began is a time before every cluster of these tests, and after all frozen data.
var began = time.Now()

// mask removes from value what has to differ between two clusters that have opened the same data.
func (v *viewer) mask(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			v.mask(element)
		}
	case map[string]any:
		// This is the position in the log at which a response was read. Elections and registrations add entries.
		delete(value, "sequence")
		// This shows a flag of the front end, whose default has changed.
		delete(value, "noPaidHolds")
		// An error is identified by its code. The wording may change.
		if kind, _ := value["type"].(string); strings.HasPrefix(kind, "urn:dems:error:") {
			delete(value, "title")
			delete(value, "detail")
		}
		// The secret for ticket codes is random, and below level 3 it comes from the raise.
		if _, isTicket := value["ticket"]; isTicket && v.data.Level < 3 && value["code"] != nil {
			value["code"] = "random"
		}
		// An event's version is the position of the last entry that changed it, which can be the raise or an expiry.
		if version, isNumber := value["version"].(json.Number); isNumber {
			if index, _ := version.Int64(); uint64(index) > v.frozenIndex {
				value["version"] = "after the frozen data"
			}
		}
		// The frozen holds expire when the data is opened, at another time and position in each cluster. The last release
		// may do that before the raise, and level 2 records neither seats nor tickets.
		if isDuringTests(value["time"]) {
			deleteEverywhere(value, "time", "id", "seq", "bookmark", "ticket")
			if v.data.Level == 2 {
				deleteEverywhere(value, "seats")
			}
		}
		// One expiry books a waiting customer. The new ticket has a random salt, and after a restore a random number.
		if v.data.Level >= 2 && value["customerID"] == "OTWC0002" {
			deleteEverywhere(value, "ticket", "code")
		}
		for _, field := range value {
			v.mask(field)
		}
	}
}

// deleteEverywhere deletes the fields with the given names from all objects in value.
func deleteEverywhere(value any, names ...string) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			deleteEverywhere(element, names...)
		}
	case map[string]any:
		for name, field := range value {
			deleteEverywhere(field, names...)
			if slices.Contains(names, name) {
				delete(value, name)
			}
		}
	}
}

func isDuringTests(value any) bool {
	text, _ := value.(string)
	moment, err := time.Parse(time.RFC3339, text)
	return err == nil && moment.After(began)
}

// fetch sends a GET request, and returns the status and the JSON values of the response.
func (v *viewer) fetch(client *http.Client, path string, header http.Header) (status int, values []any) {
	request, err := http.NewRequestWithContext(v.T.Context(), http.MethodGet, v.URL+path, nil)
	harness.MustSucceed(v.T, err)
	request.Header = header
	response, err := client.Do(request)
	harness.MustSucceed(v.T, err)
	defer response.Body.Close()
	return response.StatusCode, decodeAll(v.T, response.Body)
}

func decodeAll(t *testing.T, text io.Reader) (values []any) {
	decoder := json.NewDecoder(text)
	decoder.UseNumber()
	for decoder.More() {
		var value any
		harness.MustSucceed(t, decoder.Decode(&value))
		values = append(values, value)
	}
	return values
}

// add reads path as user, or as an operator if user is "", and returns the response. The only errors that it accepts say
// that the data has no such thing.
func (v *viewer) add(user, path string) []any {
	if values, found := v.view[path]; found {
		return values
	}
	header := http.Header{}
	if user != "" {
		header.Set("Dems-User", user)
	}
	status, values := v.fetch(v.Client, path, header)
	if status != http.StatusOK && status != http.StatusNotFound && status != http.StatusGone {
		v.T.Fatalf("%s: status %d, %v", path, status, values)
	}
	v.view[path] = values
	return values
}

// awaitExpiries waits until the holds whose time has passed are released. The frozen holds last an hour, so two views
// differ if one was taken before that hour after regenerate.sh was over, and the other after it.
func (v *viewer) awaitExpiries() {
	harness.Eventually(v.T, harness.ReadyDeadline, "the old holds expire", func() error {
		status, body, err := v.Get("/v1/export")
		if err != nil || status != http.StatusOK {
			return fmt.Errorf("status %d, %s, %v", status, body, err)
		}
		for line := range bytes.Lines(body) {
			var hold struct{ Expires time.Time }
			harness.MustSucceed(v.T, json.Unmarshal(line, &hold))
			if !hold.Expires.IsZero() && hold.Expires.Before(time.Now()) {
				return fmt.Errorf("the export has %s", line)
			}
		}
		return nil
	})
}

// awaitPages waits until browsing shows the last change, which is usually an expiry. Pages of events and seat maps may be
// a second old. It waits no longer than that, so an older page makes the views differ.
func (v *viewer) awaitPages() {
	lastChange, err := v.sequenceOf("/v1/export")
	harness.MustSucceed(v.T, err)
	harness.MustSucceed(v.T, importer.AwaitPage(v.T.Context(), lastChange, func() (uint64, error) { return v.sequenceOf("/v1/events") }))
}

// sequenceOf returns the position in the log at which the cluster reads path.
func (v *viewer) sequenceOf(path string) (uint64, error) {
	request, err := http.NewRequestWithContext(v.T.Context(), http.MethodGet, v.URL+path, nil)
	if err != nil {
		return 0, err
	}
	response, err := v.Client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return strconv.ParseUint(response.Header.Get("Dems-Sequence"), 10, 64)
}

// addSales adds the export, and the pages about each event, plan, customer and order in it.
func (v *viewer) addSales() {
	for _, path := range []string{"/v1/events", "/v1/types", "/v1/settings", "/v1/plans"} {
		v.add("TORM0001", path)
	}

	bookings := 0
	for _, value := range v.add("", "/v1/export") {
		line := value.(map[string]any)
		if id, found := line["planID"].(string); found {
			v.add(managerOf(id), "/v1/plans/"+id)
		}
		if id, found := line["eventID"].(string); found {
			for _, page := range []string{"", "/bookings", "/waits", "/places"} {
				v.add(managerOf(id), fmt.Sprintf("/v1/events/%s/%s%s", line["eventType"], id, page))
			}
		}
		if id, found := line["customerID"].(string); found {
			bookings++
			v.add(id, "/v1/customers/"+id+"/bookings")
			if order, found := line["orderID"].(string); found {
				v.add(id, "/v1/customers/"+id+"/orders/"+order)
			}
			if v.data.HasContacts() {
				v.add(managerOf(id), "/v1/customers/"+id+"/contact")
			}
		}
	}
	if bookings == 0 {
		v.T.Fatal("the export has no bookings")
	}
}

func managerOf(id string) string { return id[:3] + "M0001" }

// addHistory adds the change feed and the city logs. The feed begins at level 2.
func (v *viewer) addHistory() {
	v.view["changes"] = decodeAll(v.T, strings.NewReader(v.Demsctl("-o", "json", "changes")))
	var registry struct{ Cities []struct{ City string } }
	harness.MustSucceed(v.T, v.Decode("/v1/registry", &registry))
	for _, named := range registry.Cities {
		v.view["log "+named.City] = decodeAll(v.T, strings.NewReader(v.Demsctl("-o", "json", "log", named.City)))
	}
	if len(v.view["log TOR"]) == 0 || v.data.Level >= 2 && len(v.view["changes"]) == 0 {
		v.T.Fatal("the history is empty")
	}
}

// addCursors adds what follows the bookmark and the pages that the release has handed out.
func (v *viewer) addCursors() {
	resumed := changesAfterReleasedCursor(v.Cluster, v.data.Release)
	v.view["changes after the cursor"] = append(decodeAll(v.T, strings.NewReader(resumed.Stdout)), resumed.Status)
	for _, page := range v.ObjectsOf(readFrozen(v.Cluster, v.data.Release, "pages.ndjson")) {
		v.add(page["user"].(string), page["path"].(string))
	}
}

// addTokens adds the revocations, and who the cluster takes the release's tokens for. Those tokens expire, so
// test/frozen also checks them on a virtual clock. All other requests have tokens that the release's key has signed.
func (v *viewer) addTokens() {
	v.add("", "/v1/revocations")
	files, err := filepath.Glob(filepath.Join(v.PKI(), "*.token"))
	harness.MustSucceed(v.T, err)
	client := harness.NewClient(v.T)
	for _, file := range files {
		token, err := os.ReadFile(file)
		harness.MustSucceed(v.T, err)
		status, values := v.fetch(client, "/v1/identity", http.Header{"Authorization": {"Bearer " + strings.TrimSpace(string(token))}})
		v.view[filepath.Base(file)] = append(values, status)
	}
}

// addKeys adds every idempotency key with its result, as a new backup has them. Retries could not show more than one: the
// keys have expired, and the cluster forgets them at the end of the next batch of writes.
func (v *viewer) addKeys() {
	file, err := os.Open(v.SaveBackup(filepath.Join(v.T.TempDir(), "backup")).File)
	harness.MustSucceed(v.T, err)
	defer file.Close()
	reader, err := backup.NewReader(file)
	harness.MustSucceed(v.T, err)
	snapshot, err := io.ReadAll(reader.State())
	harness.MustSucceed(v.T, err)

	// docs/internals/formats.md describes the blocks of a snapshot.
	const headBytes, level1Keys, keys, end = 9, 7, 22, 14
	for rest := snapshot[headBytes:]; rest[0] != end; {
		kind, length := rest[0], binary.LittleEndian.Uint32(rest[1:])
		if kind == level1Keys || kind == keys {
			v.view["idempotency keys"] = append(v.view["idempotency keys"], kind, rest[5:][:length])
		}
		rest = rest[5+length+4:]
	}
	if v.view["idempotency keys"] == nil {
		v.T.Fatal("the backup has no idempotency keys")
	}
}

// addRetry retries a booking that the release has made at level 1.
func (v *viewer) addRetry() {
	again, err := v.REST().Do(v.T.Context(), "MTLC0005", keyedBooking("MTLC0005"))
	if err != nil || again.Status != http.StatusCreated || !again.Replayed {
		v.T.Errorf("a booking with its old key: %+v, %v", again, err)
	}
	v.view["retry"] = []any{again.Sequence, again.Body}
}

func keyedBooking(customer string) conformance.Operation {
	return conformance.Operation{
		"op": "bookEvent", "customerID": customer, "eventID": "TORM100530", "eventType": "seminar", "key": "key-" + customer,
	}
}

// addMirror continues the SQLite copy that the release has made, and adds its tables. test/mirror also covers PostgreSQL.
func (v *viewer) addMirror(demsmirror string) {
	zipped, err := gzip.NewReader(bytes.NewReader(readFrozen(v.Cluster, v.data.Release, "sales.db.gz")))
	harness.MustSucceed(v.T, err)
	content, err := io.ReadAll(zipped)
	harness.MustSucceed(v.T, err)
	file := filepath.Join(v.T.TempDir(), "sales.db")
	harness.MustSucceed(v.T, os.WriteFile(file, content, 0o600))

	token := harness.RunTool(v.T, "", harness.Demsd(), "pki", "token", "--dir", v.PKI(), "--user", "VANS:mirror")
	run := func(flags ...string) string {
		return harness.RunTool(v.T, "", "env", slices.Concat([]string{"DEMS_ENDPOINTS=" + v.URL, "DEMS_TOKEN=" + token, demsmirror}, flags, []string{file})...)
	}
	run()
	// The table sync is left out, because it says when and how far the mirror has read.
	for _, table := range []string{"events", "orders", "cart_items", "tickets", "gaps"} {
		for row := range strings.Lines(run("--query", "select * from "+table+" order by 1, 2")) {
			cells := strings.Fields(row)
			if at := slices.IndexFunc(cells, func(cell string) bool { return isDuringTests(cell) }); at >= 0 {
				cells = cells[:at] // the rest of the row has the time and the day of an expiry
			}
			v.view["mirror's "+table] = append(v.view["mirror's "+table], strings.Join(cells, " "))
		}
	}
}
