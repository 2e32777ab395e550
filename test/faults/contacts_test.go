//go:build linux

package faults

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/internal/harness"
)

// Every name, address and search text in this file contains mark, so that a search for it finds any leak. Those that
// must never be stored at all contain rejectedMark.
const (
	mark         = "Qzmarked"
	rejectedMark = mark + "never"
	markedPath   = "/v1/customers/TORC0007/contact"
	markedBody   = `{"name":"Zoë ` + mark + `","email":"` + mark + `@example.org"}`
)

func hasMark(data []byte, mark string) bool {
	return bytes.Contains(bytes.ToLower(data), bytes.ToLower([]byte(mark)))
}

// TestNamesStayWhereTheyCanBeErased uses contacts in every way. Their data may reach only the Raft log, Raft snapshots,
// and backups from before the erasure.
func TestNamesStayWhereTheyCanBeErased(t *testing.T) {
	t.Parallel()
	c := startWithReadBugs(t, 3, "DEMSD_LOG_LEVEL=debug")
	c.Lead("n2") // the other two nodes will return wrong results

	api := c.useMarkedContacts()
	c.sendRejectedContacts()
	c.sendRetriedContact()
	c.relayAndMirrorMarkedBooking()
	c.disputeMarkedContacts()
	c.fillSegment()
	c.expectUnmarkedResponses()

	if _, backup, err := c.Send(http.MethodGet, "/v1/snapshot", nil); err != nil || !hasMark(backup, mark) {
		t.Errorf("the backup lacks the contacts: %v", err)
	}

	// Erase all contacts: with a cut-off date in 2099, every one is prunable.
	prunable, err := api.PrunableContacts(t.Context(), dems.Date{Year: 99, Month: 12, Day: 31}, dems.UserID{})
	harness.MustSucceed(t, err)
	for _, found := range prunable.Contacts {
		_, err := api.EraseContact(t.Context(), found.Customer)
		harness.MustSucceed(t, err)
	}
	c.sendRetriedContact() // a retry must not bring an erased contact back
	c.SaveBackup(filepath.Join(c.DataDir, "erased.backup"))

	c.expectUnmarkedFiles()
	harness.Eventually(t, harness.ReadyDeadline, "the audit trail has the IDs", func() error {
		trail, _ := os.ReadFile(filepath.Join(c.DataDir, "fe1", "log"))
		for _, verb := range []string{"created", "read", "erased"} {
			if !regexp.MustCompile(`audit.*TORM0001.*` + verb + `\W+TORC0007`).Match(trail) {
				return fmt.Errorf("no line says who has %s the contact", verb)
			}
		}
		return nil
	})
}

// useMarkedContacts stores and reads contacts with a Go client, whose user log is in the data directory.
func (c *readBugCluster) useMarkedContacts() *client.Client {
	t, ctx := c.T, c.T.Context()
	manager, _ := dems.ParseUserID("TORM0001")
	zoe, _ := dems.ParseUserID("TORC0007")
	ann, _ := dems.ParseUserID("TORC:idp|ann")
	userLog, err := client.OpenUserLog(filepath.Join(c.DataDir, "users"))
	harness.MustSucceed(t, err)
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), UserLog: userLog, Timeout: time.Minute})
	harness.MustSucceed(t, err)
	t.Cleanup(func() { api.Close() })

	must := func(_ any, err error) {
		t.Helper()
		harness.MustSucceed(t, err)
	}
	must(api.PutContact(ctx, dems.ContactWrite{Customer: zoe, Email: mark + "@example.org", IfAbsent: true}))
	must(api.As(zoe).PutContact(ctx, dems.ContactWrite{Customer: zoe, Name: "Zoë " + mark}))
	must(api.WriteContacts(ctx, []dems.ContactWrite{{Customer: ann, Name: "Ann " + mark}}))
	must(api.GetContacts(ctx, []dems.UserID{zoe, ann}))
	must(api.SearchContacts(ctx, mark))
	must(api.SearchContacts(ctx, rejectedMark))
	if found, err := api.SearchTickets(ctx, mark); err != nil || len(found.Tickets) != 1 { // startWithReadBugs has booked one for Zoë
		t.Fatalf("the name finds %+v, %v, want one ticket", found, err)
	}

	read, err := api.As(ann).GetContact(ctx, ann)
	harness.MustSucceed(t, err)
	conditional := dems.ContactWrite{Customer: ann, Name: read.Name, IfRevision: read.Revision}
	must(api.PutContact(ctx, conditional))
	if _, err := api.PutContact(ctx, conditional); !errors.Is(err, dems.PreconditionFailed) {
		t.Errorf("a write for an old revision got %v", err)
	}
	if _, err := api.As(ann).PutContact(ctx, dems.ContactWrite{Customer: zoe, Name: rejectedMark}); !errors.Is(err, dems.ForbiddenCustomer) {
		t.Errorf("a write for another customer got %v", err)
	}
	return api
}

func (c *readBugCluster) sendRejectedContacts() {
	for _, request := range []string{
		`PUT ` + markedPath + ` {"name":"MARK","email":"MARK"}`,
		`PUT ` + markedPath + ` {"MARK":"MARK"}`,
		`PUT ` + markedPath + ` {"name":"MARK`,
		`PUT ` + markedPath + `?name=MARK {"name":"MARK"}`,
		`PUT /v1/customers/MARK/contact {"name":"MARK"}`,
		`POST /v1/contact-searches {"customerIDs":["MARK"]}`,
		`POST /v1/contact-writes {"writes":[{"customerID":"TORC0001","name":"MARK"},{"customerID":"MARK"}]}`,
		`POST /v1/batch {"op":"putContact","customerID":"TORC0001","name":"MARK"}`,
	} {
		parts := strings.Fields(strings.ReplaceAll(request, "MARK", rejectedMark))
		method, path, body := parts[0], parts[1], parts[2]
		if _, response := c.shop.send(method, path, body); !strings.Contains(response, `"status":400`) || hasMark([]byte(response), mark) {
			c.T.Errorf("%s: got %s, want an error without the mark", request, response)
		}
	}
}

// sendRetriedContact sends one write to each route twice. Only the very first attempts take effect.
func (c *readBugCluster) sendRetriedContact() {
	for range 2 {
		for _, write := range []struct{ method, path, body string }{
			{http.MethodPut, markedPath, markedBody},
			{http.MethodPost, "/v1/contact-writes", `{"writes":[{"customerID":"TORC0008","name":"` + mark + `"}]}`},
		} {
			request, err := http.NewRequestWithContext(c.T.Context(), write.method, c.URL+write.path, strings.NewReader(write.body))
			harness.MustSucceed(c.T, err)
			request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORM0001"}, "Idempotency-Key": {"retried"}}
			response, err := c.Client.Do(request)
			harness.MustSucceed(c.T, err)
			response.Body.Close()
			if response.StatusCode != http.StatusOK || response.Header.Get("Cache-Control") != "no-store" {
				c.T.Errorf("%s: got %s with %v, want 200 and no-store", write.path, response.Status, response.Header)
			}
		}
	}
}

// relayAndMirrorMarkedBooking books for a customer with a contact, and checks the webhooks up to that booking. It leaves the
// relay's files and an SQL copy in the data directory.
func (c *readBugCluster) relayAndMirrorMarkedBooking() {
	t, dir := c.T, filepath.Join(c.DataDir, "consumers")
	secret, database := filepath.Join(dir, "secret"), filepath.Join(dir, "sales.db")
	harness.MustSucceed(t, os.Mkdir(dir, 0o700))
	harness.MustSucceed(t, os.WriteFile(secret, []byte(harness.RelaySecret), 0o600))
	c.shop.expect(http.StatusCreated, http.MethodPost, "/v1/customers/TORC0007/bookings", `{"eventType":"conference","eventID":"TOR:c1"}`)

	url, next := harness.ReceiveWebhooks(t)
	relay := harness.StartChild(t, dir, []string{"DEMS_KEY=" + c.TokenKey()}, harness.Demsctl(), "changes", "--follow",
		"--endpoint", c.URL, "--post", url, "--cursor", filepath.Join(dir, "cursor"), "--secret-file", secret)
	defer relay.Kill()
	for isLast := false; !isLast; {
		hook := next()
		close(hook.Accept)
		if hasMark([]byte(hook.Body), mark) {
			t.Errorf("a webhook has a name or an address: %s", hook.Body)
		}
		isLast = strings.Contains(hook.Body, "TORC0007") && strings.Contains(hook.Body, `"TOR:c1"`)
	}

	token := harness.RunTool(t, "", harness.Demsd(), "pki", "token", "--dir", c.PKI(), "--user", "TORS:mirror")
	harness.RunTool(t, "", "env", "DEMS_TOKEN="+token, harness.Demsmirror(t), "--endpoint", c.URL, "--timeout", "1m", database)
	if copied, err := os.ReadFile(database); !bytes.Contains(copied, []byte("TORC0007")) {
		t.Errorf("the SQL copy lacks the customer: %v", err)
	}
}

// disputeMarkedContacts has one node compute a wrong result for a write, and another read wrongly until it is replaced.
func (c *readBugCluster) disputeMarkedContacts() {
	c.WaitEqual(harness.ReadyDeadline)
	c.MustSend(http.MethodPost, "/v1/faults", map[string]any{"node": "n3", "kind": "wrong-results", "requests": 1})
	c.shop.expect(http.StatusOK, http.MethodPut, markedPath, markedBody)
	c.WaitStrikes("n3", 1)

	c.activate(queryBug(cluster.ContactListQuery))
	search := wrongRead{path: "/v1/contact-searches", body: `{"text":"` + mark + `"}`, want: mark}
	c.readAndSell(search, readsForConviction)
	c.expectReplacement()
}

// expectUnmarkedResponses sends every kind of read, except those that are meant to return contacts or the Raft log.
func (c *readBugCluster) expectUnmarkedResponses() {
	reads := []wrongRead{{path: "/v1/logs/TOR"}, {path: "/v1/trouble"}, {path: "/metrics", byOperator: true}, {path: "/v1/cluster", byOperator: true}}
	for _, read := range wrongReads {
		if !strings.Contains(read.path, "contact") && read.path != "/v1/snapshot/log" {
			reads = append(reads, read)
		}
	}
	for _, read := range reads {
		if status, response := c.send(read); status != http.StatusOK || hasMark([]byte(response), mark) {
			c.T.Errorf("%s: status %d, want 200 and no mark: %.500s", read.path, status, response)
		}
	}
}

// expectUnmarkedFiles searches every file of the nodes, the front end and the clients, and the backups.
func (c *readBugCluster) expectUnmarkedFiles() {
	decoder, err := zstd.NewReader(nil)
	harness.MustSucceed(c.T, err)
	defer decoder.Close()

	marked, decompressed := 0, 0
	harness.MustSucceed(c.T, filepath.WalkDir(c.DataDir, func(path string, entry fs.DirEntry, err error) error {
		var data []byte
		if err == nil && entry.Type().IsRegular() {
			data, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the nodes are still running
			return nil
		}
		if err == nil && filepath.Ext(path) == ".zst" { // a backup has copies of these files, and compresses nothing else
			data, err = decoder.DecodeAll(data, nil)
			decompressed++
		}

		if hasMark(data, mark) {
			marked++
			if isRaftData := entry.Name() == "raft.db" || entry.Name() == "state.bin"; !isRaftData || hasMark(data, rejectedMark) {
				c.T.Errorf("%s has a name, an address or a search text", path)
			}
		}
		return err
	}))
	if marked == 0 || decompressed == 0 {
		c.T.Errorf("%d files have the mark and %d were compressed, want some of both", marked, decompressed)
	}
}

func TestRecoveryReplaysContacts(t *testing.T) {
	t.Parallel()
	c, dir := harness.StartProcesses(t, 1), t.TempDir()
	shop := &shopCluster{DevCluster: &harness.DevCluster{Cluster: c.Cluster}}
	const keptPath, laterPath = "/v1/customers/TORC0001/contact", "/v1/customers/TORC0002/contact"
	shop.expect(http.StatusCreated, http.MethodPut, markedPath, markedBody)
	shop.expect(http.StatusCreated, http.MethodPut, keptPath, `{"name":"Kept"}`)
	c.Demsctl("snapshot", "rotate", filepath.Join(dir, "backups"))

	environment := []string{"DEMS_ENDPOINTS=" + c.URL, "DEMS_KEY=" + c.TokenKey()}
	follower := harness.StartChild(t, t.TempDir(), environment, harness.Demsctl(), "snapshot", "follow", filepath.Join(dir, "log"))
	defer follower.Kill()
	shop.expect(http.StatusCreated, http.MethodPut, laterPath, `{"name":"Later"}`)
	shop.expect(http.StatusOK, http.MethodDelete, markedPath, "")

	const script = "rm -f now.backup && demsd recover --backups backups --log log --to now.backup && ! grep -q " + mark + " now.backup" +
		" && demsd restore --from now.backup --data-dir restored/n1"
	harness.Eventually(t, harness.ReadyDeadline, "the recovered state lacks the erased name", func() error {
		if got := runScript(t, dir, harness.Programs, script); got.Status != 0 {
			return errors.New(got.String())
		}
		return nil
	})

	restored := &shopCluster{DevCluster: harness.StartDevOf(t, 1, filepath.Join(dir, "restored"))}
	restored.expect(http.StatusOK, http.MethodGet, keptPath, "")
	restored.expect(http.StatusOK, http.MethodGet, laterPath, "")
	restored.expect(http.StatusNotFound, http.MethodGet, markedPath, "")
}
