//go:build linux

package mirror

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testpostgres"
	"dems/test/testscale"
)

// poolSize is the number of server connections that a pooler (PgBouncer) shares among its clients.
const poolSize = 2

// fleet is a cluster, and several followers (demsmirror --follow) that each have a database of their own on one
// PostgreSQL server. A test disturbs them all at once, so that it waits for their timeouts only once.
type fleet struct {
	t       *testing.T
	cluster *harness.Cluster
	server  *testpostgres.Server // the primary
	sold    int
	members []*member
}

// member is a follower of a fleet. Its mirror reaches the same database directly.
type member struct {
	*mirror
	follower
	name, address string
}

func startFleet(t *testing.T) *fleet {
	t.Parallel()
	f := &fleet{t: t, cluster: &harness.StartDevOf(t, 1, t.TempDir()).Cluster, server: testpostgres.Start(t)}
	t.Cleanup(f.server.Close)
	f.sell(1)
	return f
}

func (f *fleet) sell(count int) {
	sell(f.cluster, customerRange{first: f.sold + 1, last: f.sold + count})
	f.sold += count
}

func (f *fleet) newDatabase() *mirror {
	m := (&mirror{t: f.t, postgres: f.server}).withNewDatabase()
	m.use(f.cluster)
	return m
}

// through returns a mirror that reaches the same database at address.
func (m mirror) through(address string) *mirror {
	m.target = strings.Replace(m.target, m.postgres.Address, address, 1)
	return &m
}

// follow starts a follower that reaches the database of m at address, and waits until it has caught up.
func (f *fleet) follow(name string, m *mirror, address string) *member {
	added := &member{mirror: m, follower: m.through(address).follow(), name: name, address: address}
	m.awaitLog(added.follower, "up to date")
	f.members = append(f.members, added)
	return added
}

// expectExact waits until every follower has copied all sales, each of them once.
func (f *fleet) expectExact(after string) {
	f.t.Helper()
	began := time.Now()
	for _, m := range f.members {
		db := m.connect()
		harness.Eventually(f.t, 5*time.Minute, m.name+" has all sales after "+after, func() error {
			if m.HasEnded() {
				f.t.Fatalf("%s has exited after %s", m.name, after)
			}
			var sold int
			err := db.QueryRow("select sum(sold) from dems.daily_sales").Scan(&sold)
			if err == nil && sold != f.sold {
				err = fmt.Errorf("%d of %d", sold, f.sold)
			}
			return err
		})
		harness.MustSucceed(f.t, db.Close())
	}

	took := time.Since(began).Round(100 * time.Millisecond)
	f.t.Logf("all copies have all sales %v after %s", took, after)
	if testscale.Full && took > time.Minute {
		f.t.Errorf("that is more than a minute")
	}
}

// expectEqualCopies compares every copy with a new one, which has been checked against an export.
func (f *fleet) expectEqualCopies() {
	undisturbed := f.newDatabase()
	undisturbed.run(exitOK)
	want := undisturbed.dump()
	for _, m := range f.members {
		if got := m.dump(); got != want {
			f.t.Errorf("%s has\n%s\nwant\n%s", m.name, got, want)
		}
	}
}

// connect opens the database as another application would. It avoids prepared statements, which don't work behind a
// pooler.
func (m *mirror) connect() *sql.DB {
	db, err := sql.Open("pgx", m.target+"?default_query_exec_mode=simple_protocol")
	harness.MustSucceed(m.t, err)
	m.t.Cleanup(func() { db.Close() })
	return db
}

func (m *mirror) exec(statements string) {
	m.t.Helper()
	_, err := m.connect().Exec(statements)
	harness.MustSucceed(m.t, err)
}

// expectNoFailure checks that the follower has never had to retry, which it logs with the words "keeps trying".
func (m *member) expectNoFailure() {
	if log := harness.Tail(m.log); strings.Contains(log, "keeps trying") {
		m.t.Errorf("%s has failed:\n%s", m.name, log)
	}
}

// TestPooler follows through PgBouncer, while another client keeps changing which server connection is free.
func TestPooler(t *testing.T) {
	f := startFleet(t)
	pooler := f.server.StartPooler(t, f.server.Address, poolSize)
	m := f.follow("the follower", f.newDatabase(), pooler.Address)
	other := m.through(pooler.Address).connect()

	// Nothing of the mirror's transactions may remain on the connections that the other client gets.
	const leftOver = `select (select count(*) from pg_prepared_statements) + (select count(*) from pg_settings where source = 'session'
		and name not in ('application_name', 'client_encoding')) + (select count(*) from pg_class where relnamespace = pg_my_temp_schema())`
	var held *sql.Tx
	for round := range testscale.Of(6, 60) {
		// Take the connection that the follower has just used, and leave it the other one.
		next, err := other.Begin()
		harness.MustSucceed(t, err)
		if held != nil {
			harness.MustSucceed(t, held.Commit())
		}
		held = next

		var count int
		if err := held.QueryRow(leftOver).Scan(&count); err != nil || count != 0 {
			t.Errorf("the connection has %d statements, settings and tables of the mirror (%v)", count, err)
		}
		f.sell(1)
		f.expectExact(fmt.Sprint("round ", round))
	}
	harness.MustSucceed(t, held.Commit())
	m.expectNoFailure()

	pooler.Restart(t)
	f.sell(1)
	f.expectExact("a restart of the pooler")
	m.through(pooler.Address).run(exitOK, "--verify")
	f.expectEqualCopies()

	// The pooler reports a wrong password with the error code of an outage. Even so, demsmirror must exit and not retry.
	mistaken := m.through(pooler.Address)
	mistaken.target = strings.Replace(mistaken.target, testpostgres.Password, "hunter2", 1)
	if got := mistaken.run(exitDatabaseError, "--follow"); !strings.Contains(got.Stderr, "PGPASSWORD") {
		t.Errorf("the error does not say how to pass the password: %v", got)
	}
}

// TestFailover makes the database read-only in two ways, and then promotes a standby that lacks the last commits.
func TestFailover(t *testing.T) {
	f := startFleet(t)
	primary, late := f.server, f.newDatabase() // late gets its tables only after the standby has stopped
	databases := []*mirror{f.newDatabase(), f.newDatabase(), f.newDatabase()}
	standby := primary.StartStandby(t)
	t.Cleanup(standby.Close)

	proxy := testpostgres.StartProxy(t, primary.Address)
	direct := f.follow("the direct follower", databases[0], proxy.Address)
	pooled := f.follow("the follower behind a pooler", databases[1], primary.StartPooler(t, proxy.Address, poolSize).Address)
	listed := f.follow("the follower with two hosts", databases[2], standby.Address+","+primary.Address)

	// First, the address leads to the read-only standby for a while. Connections to it stay open afterwards, also in
	// the pooler, so the followers have to get rid of them.
	proxy.Route(standby.Address)
	proxy.CloseConnections()
	f.sell(1)
	for _, m := range []*member{direct, pooled} {
		m.awaitLog(m.follower, "keeps trying")
	}
	if got := direct.through(proxy.Address).run(exitUnavailable); !strings.Contains(got.Stderr, "read-only") {
		t.Errorf("the error does not name the cause: %v", got)
	}
	proxy.Route(primary.Address)
	f.expectExact("the address led to a standby")
	listed.expectNoFailure()

	// Second, the primary becomes read-only for the followers' role. A connection keeps this setting from its start, even
	// after it has been reset. pg_terminate_backend forces new connections, and waits up to 60,000 ms for the old ones to end.
	primary.Administer(t, "alter role shop set default_transaction_read_only = on")
	primary.Administer(t, "select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = 'shop'")
	f.sell(1)
	listed.awaitLog(listed.follower, "read-only")
	pooled.through(pooled.address).run(exitUnavailable)
	primary.Administer(t, "alter role shop reset default_transaction_read_only")
	f.expectExact("the database was read-only")

	// The standby misses two sales, and then takes over.
	standby.Kill()
	f.follow("the follower whose tables are lost", late, proxy.Address)
	f.sell(2)
	f.expectExact("the standby had stopped")
	primary.Kill()
	standby.Restart(t)
	for _, m := range f.members {
		m.mirror = m.through(standby.Address)
	}
	if direct.query("select count(*) from tickets") == fmt.Sprint(f.sold) {
		t.Fatal("the standby has not lost any commits")
	}

	// No sale follows, so nothing but the followers' own checks can reveal the loss.
	standby.Promote(t)
	proxy.Route(standby.Address)
	f.server = standby
	f.expectExact("the failover")
	f.expectEqualCopies()

	if testscale.Full { // slow, because the follower notices only when it renews its connection
		primary.Restart(t)
		proxy.Route(primary.Address)
		direct.mirror, f.members = databases[0], []*member{direct}
		f.sell(1)
		f.expectExact("a switch away from a server that is still writable")
	}
}

// TestSilentConnections lets connections go silent at each step of a transaction. The server notices nothing, and keeps
// the transaction with its locks. Meanwhile, transactions that are only slow must be left alone.
func TestSilentConnections(t *testing.T) {
	const (
		// The proxies watch for these texts: the customer of the next sale, and a commit in PostgreSQL's protocol.
		sale, commit = "TORC:2", "commit\x00"
		// These say how many bytes at the end of that data the server doesn't get. Without the 5-byte Sync message that
		// ends a statement, it does not count the transaction as idle.
		withholdNothing, withholdSync = 0, 5
		// This is longer than a connection may be silent, and than a transaction may be idle.
		slowness = 35 * time.Second
	)

	f := startFleet(t)
	var silenced []*member
	var proxies []*testpostgres.Proxy
	silence := func(name string, proxy *testpostgres.Proxy, address string, withheld int, texts ...string) {
		silenced, proxies = append(silenced, f.follow(name, f.newDatabase(), address)), append(proxies, proxy)
		proxy.SilenceAfter(withheld, texts...)
	}
	silenceDirect := func(name string, withheld int, texts ...string) {
		proxy := testpostgres.StartProxy(t, f.server.Address)
		silence(name, proxy, proxy.Address, withheld, texts...)
	}

	silenceDirect("the follower that is killed while it has the lock", withholdSync, sale)
	silenceDirect("silence between statements", withholdNothing, sale)
	silenceDirect("silence within a statement", withholdSync, sale)
	silenceDirect("a lost commit", len(commit), sale, commit)
	silenceDirect("a lost response to a commit", withholdNothing, sale, commit)
	silenceDirect("silence at the beginning", withholdNothing, "pg_advisory_xact_lock(")
	before := testpostgres.StartProxy(t, f.server.StartPooler(t, f.server.Address, poolSize).Address)
	silence("silence before a pooler", before, before.Address, withholdSync, sale)
	behind := testpostgres.StartProxy(t, f.server.Address)
	silence("silence behind a pooler", behind, f.server.StartPooler(t, behind.Address, poolSize).Address, withholdSync, sale)

	slow := f.follow("the follower with a slow statement", f.newDatabase(), f.server.Address)
	slow.exec(fmt.Sprintf(`create function pause() returns trigger language plpgsql as 'begin perform pg_sleep(%v); return null; end';
		create trigger pause after insert on dems.tickets for each row execute function public.pause()`, slowness.Seconds()))
	patient := f.follow("the follower that waits for a slow export", f.newDatabase(), f.server.Address)
	verified := verifyWithSlowExport(patient.mirror, slowness)

	// The query takes the pooler's only connection, so demsmirror can't use another to check that it is still running.
	crowded, queried := patient.through(f.server.StartPooler(t, f.server.Address, 1).Address), make(chan harness.Outcome, 1)
	go func() { queried <- crowded.try("--query", fmt.Sprintf("select pg_sleep(%v)", slowness.Seconds())) }()

	blocked := f.follow("the follower whose table is locked", f.newDatabase(), f.server.Address)
	locking, err := blocked.connect().Begin()
	harness.MustSucceed(t, err)
	_, err = locking.Exec("lock table dems.tickets")
	harness.MustSucceed(t, err)

	f.sell(1)
	for i, proxy := range proxies {
		harness.Eventually(t, harness.ReadyDeadline, silenced[i].name, func() error {
			if !proxy.HasSilenced() {
				return errors.New("the connection has not gone silent")
			}
			return nil
		})
	}
	killed := silenced[0]
	killed.Kill()
	killed.follower = killed.follow()
	blocked.awaitLog(blocked.follower, "release its lock")
	harness.MustSucceed(t, locking.Rollback())

	f.expectExact("the connections went silent")
	for _, m := range silenced[1:] {
		m.awaitLog(m.follower, "stopped responding")
	}
	slow.awaitLog(slow.follower, "slow to finish")
	slow.expectNoFailure()
	for _, got := range []harness.Outcome{<-verified, <-queried} {
		if got.Status != 0 {
			t.Errorf("a command that is only slow has failed: %v", got)
		}
	}
	f.expectEqualCopies()
}

// verifyWithSlowExport starts demsmirror --verify, and returns once that has the write lock. Its export begins after delay.
func verifyWithSlowExport(m *mirror, delay time.Duration) <-chan harness.Outcome {
	frontEnd, err := url.Parse(m.url)
	harness.MustSucceed(m.t, err)

	isLocked := make(chan struct{}, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path.Base(r.URL.Path) == "export" {
			isLocked <- struct{}{}
			time.Sleep(delay)
		}
		httputil.NewSingleHostReverseProxy(frontEnd).ServeHTTP(w, r)
	}))
	m.t.Cleanup(proxy.Close)

	verifier, verified := *m, make(chan harness.Outcome, 1)
	verifier.url = proxy.URL
	go func() { verified <- verifier.try("--verify") }()
	select {
	case <-isLocked:
	case got := <-verified:
		m.t.Fatalf("demsmirror has not asked for an export: %v", got)
	}
	return verified
}
