package main

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/cmd/demsmirror/internal/database"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/internal/contact"
	"dems/test/fakecluster"
)

// newDatabase returns the name of a new, empty database. With the build tag machine, the same tests run on PostgreSQL.
var newDatabase = func(t *testing.T) string { return filepath.Join(t.TempDir(), "sales.db") }

func isPostgres(target string) bool { return strings.HasPrefix(target, "postgres://") }

// site is the real state machine behind the real REST API, with a clock that the test moves.
type site struct {
	t       *testing.T
	cluster *fakecluster.Cluster
	now     time.Time
	env     map[string]string

	// rewrite, if set, edits each page of changes. It may also wait.
	rewrite atomic.Pointer[func(page string) string]
	// beforePage and beforeExport, if set, are called before such a request is served.
	beforePage, beforeExport atomic.Pointer[func()]
	// attended counts the requests that lack Dems-Unattended, and writes those that are no GET.
	attended, writes atomic.Int64
}

var (
	toronto  = dems.City{'T', 'O', 'R'}
	montreal = dems.City{'M', 'T', 'L'}
)

// newSite returns a cluster at the highest level, where Toronto has a time zone.
func newSite(t *testing.T) *site { return newSiteAt(t, cluster.MaxLevel) }

// newSiteAt returns a cluster for a history that begins at level. The test must raise it before the mirror runs.
func newSiteAt(t *testing.T, level cluster.Level) *site {
	fake, err := fakecluster.NewAtLevel1()
	must(t, err)
	s := &site{t: t, cluster: fake, now: time.Date(2031, 5, 10, 15, 0, 0, 0, time.UTC)}
	if level > cluster.Level1 {
		s.raise(level)
	}
	if level >= cluster.Level3 {
		s.setZone(toronto, "America/Toronto")
	}

	handler := rest.NewHandler(fake, rest.Config{Verify: verifyToken})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(handler, w, r) }))
	t.Cleanup(server.Close)
	s.env = map[string]string{"DEMS_ENDPOINTS": server.URL, "DEMS_TOKEN": "shop", "DEMSMIRROR_TIMEOUT": "5m"}
	return s
}

// verifyToken accepts the name of a role as a token.
func verifyToken(token string) (access.Identity, error) {
	users := map[string]string{"shop": "TORS0001", "shop2": "TORS0002", "manager": "TORM0001", "customer": "TORC0001", "door": "TORD0001"}
	roles := map[string]access.Role{"auditor": access.Auditor, "operator": access.Operator, "monitor": access.Monitor}
	switch {
	case users[token] != "":
		return access.UserIdentity(user(users[token])), nil
	case roles[token] != access.Nobody:
		return access.Identity{Role: roles[token], Name: token}, nil
	}
	return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
}

func (s *site) serve(handler http.Handler, w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Dems-Unattended") != "true" {
		s.attended.Add(1)
	}
	if r.Method != http.MethodGet {
		s.writes.Add(1)
	}

	hooks := map[string]*func(){"/v1/changes": s.beforePage.Load(), "/v1/export": s.beforeExport.Load()}
	if hook := hooks[r.URL.Path]; hook != nil {
		(*hook)()
	}

	// An idle follower would wait ten seconds for each page.
	r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "wait=10s", "wait=50ms", 1)
	rewrite := s.rewrite.Load()
	if rewrite == nil || r.URL.Path != "/v1/changes" {
		handler.ServeHTTP(w, r)
		return
	}

	recorded := httptest.NewRecorder()
	r.Header.Del("Accept-Encoding")
	handler.ServeHTTP(recorded, r)
	maps.Copy(w.Header(), recorded.Header())
	w.Header().Del("Content-Length")
	page := (*rewrite)(recorded.Body.String())
	w.WriteHeader(recorded.Code)
	_, _ = io.WriteString(w, page) // the mirror may have gone
}

func (s *site) change(change cluster.Change) {
	s.t.Helper()
	_, err := s.cluster.Change(s.t.Context(), change)
	must(s.t, err)
}

func (s *site) raise(level cluster.Level) {
	s.change(cluster.Change{Kind: cluster.Raise, Level: level})
}

func (s *site) setZone(city dems.City, zone string) {
	s.change(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: city, Name: "City"}, Zone: zone})
}

// failMailTo gives customers an address, and turns email on. Nobody sends it, so their waiting-list offers are extended.
func (s *site) failMailTo(customers ...string) {
	s.t.Helper()
	for _, customer := range customers {
		put, err := contact.Command(user("TORM0001"), dems.ContactWrite{Customer: user(customer), Email: "guest@example.org"}, s.now)
		must(s.t, err)
		s.do(put)
	}

	write := cluster.OutboxWrite{Head: cluster.OutboxHead{Mode: cluster.OutboxRunning}, IsForced: true}
	payload := cluster.Append(nil, &write, cluster.OutboxWriteFields)
	reply, err := s.cluster.Do(s.t.Context(), dems.Command{Op: dems.WriteOutbox, Time: s.now, Payload: &payload})
	if err != nil || reply.Result.Code != dems.OK {
		s.t.Fatalf("turning email on: %s, %v", reply.Result.Code, err)
	}
}

// trim deletes the whole history so far.
func (s *site) trim() {
	s.change(cluster.Change{Kind: cluster.TrimHistory, Before: s.now.Add(time.Hour)})
}

// wait moves the clock, and lets holds expire.
func (s *site) wait(d time.Duration) {
	s.now = s.now.Add(d)
	must(s.t, s.cluster.EndDueAt(s.now))
}

// try executes a command at the current time. By default, a manager of its event's city gives it.
func (s *site) try(c dems.Command) dems.Result {
	s.t.Helper()
	c.Time = s.now
	if !c.By.Valid() {
		c.By = dems.UserID{City: toronto, Role: dems.Manager, Number: 1}
		if c.Event.ID.City.Valid() {
			c.By.City = c.Event.ID.City
		}
	}

	reply, err := s.cluster.Do(s.t.Context(), c)
	if dems.CodeOf(err) == dems.UpgradeRequired {
		return dems.Result{Code: dems.UpgradeRequired}
	}
	must(s.t, err)
	return reply.Result
}

// do is try for a command that must succeed.
func (s *site) do(c dems.Command) dems.Result {
	s.t.Helper()
	result := s.try(c)
	if result.Code != dems.OK {
		s.t.Fatalf("%s: %s", c.Op, result.Code)
	}
	return result
}

func user(id string) dems.UserID {
	parsed, _ := dems.ParseUserID(id)
	return parsed
}

func seminar(id string) dems.EventKey {
	parsed, _ := dems.ParseEventID(id)
	return dems.EventKey{Type: dems.Seminar, ID: parsed}
}

// addEvent adds a seminar with a custom ID, on the day of the clock.
func (s *site) addEvent(id, title string) {
	s.t.Helper()
	date, _ := dems.ParseDate(s.now.Format(time.DateOnly))
	s.do(dems.Command{Op: dems.AddEvent, Event: seminar(id), Capacity: 10_000, Patch: dems.NewPatch(dems.Details{
		Title: title, Date: date, SeatsPerCustomer: 10, TicketTypes: dems.NewTicketTypes("Adult", "Child"),
	})})
}

// order returns the command that books one seat of a seminar for each of some ticket types.
func order(customer, id, event string, types ...string) dems.Command {
	item := dems.Item{Event: seminar(event), Seats: uint32(len(types)), TicketTypes: dems.NewTicketTypes(types...)}
	return dems.Command{Op: dems.PutOrder, Customer: user(customer), Party: dems.Party{OrderID: id}, Items: &[]dems.Item{item}}
}

// cart is order for seats that are held for a minute.
func cart(customer, id, event string, types ...string) dems.Command {
	c := order(customer, id, event, types...)
	c.Seconds = 60
	return c
}

func cancelOrder(customer, id string) dems.Command {
	return dems.Command{Op: dems.CancelOrder, Customer: user(customer), Party: dems.Party{OrderID: id}}
}

// sell sells one ticket of TOR:sky to each of the customers with the numbers from first to last.
func (s *site) sell(first, last int) {
	s.t.Helper()
	for n := first; n <= last; n++ {
		s.do(order("TORC:"+strconv.Itoa(n), "order", "TOR:sky", "Adult"))
	}
}

func (s *site) export() (lines []dems.ExportLine) {
	s.t.Helper()
	var text bytes.Buffer
	must(s.t, s.cluster.Export(s.t.Context(), dems.City{}, func(frontend.Export) (io.Writer, error) { return &text, nil }))
	for line := range bytes.Lines(text.Bytes()) {
		parsed, err := client.ParseExportLine(line)
		must(s.t, err)
		lines = append(lines, parsed)
	}
	return lines
}

// output is a buffer that a test can read while a follower writes to it.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(data []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(data)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// invocation is a run of demsmirror.
type invocation struct {
	t              *testing.T
	stdout, stderr output
	interrupt      context.CancelFunc
	ended          chan struct{}
	status         int
}

// start starts demsmirror, which is interrupted when the test ends.
func (s *site) start(arguments ...string) *invocation {
	env := maps.Clone(s.env)
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	i := &invocation{t: s.t, interrupt: cancel, ended: make(chan struct{})}
	go func() {
		defer close(i.ended)
		i.status = run(ctx, arguments, &i.stdout, &i.stderr, func(name string) string { return env[name] })
	}()
	s.t.Cleanup(func() { <-i.ended })
	return i
}

// wait waits for the end, and returns the exit status.
func (i *invocation) wait() int {
	<-i.ended
	return i.status
}

// expect waits for the end, and checks the exit status and that standard error mentions some words.
func (i *invocation) expect(status int, words ...string) *invocation {
	i.t.Helper()
	isMissing := func(word string) bool { return !strings.Contains(i.stderr.String(), word) }
	if i.wait() != status || slices.ContainsFunc(words, isMissing) {
		i.t.Fatalf("exit status %d, want %d with %q:\n%s%s", i.status, status, words, &i.stdout, &i.stderr)
	}
	return i
}

// await waits until condition holds, while the invocation continues.
func (i *invocation) await(what string, condition func() bool) {
	i.t.Helper()
	for !condition() {
		select {
		case <-i.ended:
			i.t.Fatalf("demsmirror has exited with %d before %s:\n%s", i.status, what, &i.stderr)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (i *invocation) awaitNote(words string) {
	i.t.Helper()
	i.await("it said "+words, func() bool { return strings.Contains(i.stderr.String(), words) })
}

// sync runs demsmirror to a successful end.
func (s *site) sync(arguments ...string) *invocation {
	s.t.Helper()
	return s.start(arguments...).expect(0)
}

// readers keeps the connections of rows open, because opening one to PostgreSQL takes longer than a query.
var readers = map[string]*database.DB{}

// rows returns the rows of a query, each with | between its cells.
func rows(t *testing.T, target, query string) (found []string) {
	t.Helper()
	if readers[target] == nil {
		db, err := database.Open(target, true)
		must(t, err)
		readers[target] = db
		t.Cleanup(func() {
			db.Close()
			delete(readers, target)
		})
	}

	must(t, readers[target].Read(t.Context(), func(tx *database.Tx) error {
		return tx.UserQuery(query, func(cells []string) error {
			found = append(found, strings.Join(cells, "|"))
			return nil
		})
	}))
	return found[1:]
}

func expectRows(t *testing.T, target, query string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(append([]string{}, want...), rows(t, target, query)); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", query, diff)
	}
}

// dump returns every row of the copy that does not depend on when it was made.
func dump(t *testing.T, target string) (all []string) {
	t.Helper()
	for _, query := range []string{
		"select * from events order by id", "select * from orders order by id", "select * from tickets order by number",
		"select * from cart_items order by order_ref, item", "select * from gaps",
		"select schema_version, cluster_id, bookmark, last_change_at, complete_since from sync",
	} {
		all = append(all, rows(t, target, query)...)
	}
	return all
}

func expectDump(t *testing.T, target string, want []string) {
	t.Helper()
	if diff := cmp.Diff(want, dump(t, target)); diff != "" {
		t.Fatalf("the copy (-want +got):\n%s", diff)
	}
}

// connect connects as a user's own SQL tool would.
func connect(t *testing.T, target string) *sql.DB {
	t.Helper()
	driver, source := "sqlite", target+"?_pragma=busy_timeout(60000)"
	if isPostgres(target) {
		driver, source = "pgx", target+"?search_path=dems,public"
	}

	db, err := sql.Open(driver, source)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

// edit runs a user's statements.
func edit(t *testing.T, target, statements string) {
	t.Helper()
	db := connect(t, target)
	defer db.Close()

	_, err := db.Exec(statements)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectSet is expectRows for rows in any order.
func expectSet(t *testing.T, target, query string, want []string) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(rows(t, target, query)))); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", query, diff)
	}
}

// changes returns the history.
func (s *site) changes() (all []dems.Change) {
	s.t.Helper()
	page, err := s.cluster.Changes(s.t.Context(), frontend.ChangesQuery{Start: frontend.StartOldest, Limit: 1 << 20})
	must(s.t, err)
	for change, err := range page.Changes {
		must(s.t, err)
		all = append(all, *change)
	}
	return all
}
