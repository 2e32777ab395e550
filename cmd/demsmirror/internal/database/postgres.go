package database

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

var postgresDialect = dialect{
	types: strings.NewReplacer("{id}", "bigint", "{instant}", "timestamptz", "{day}", "date"),
	// Unlike information_schema, the catalogue also lists the tables that the user may not read.
	listTables: `select relname from pg_class join pg_namespace n on n.oid = relnamespace
		where nspname = 'dems' and relkind in ('r', 'p', 'v', 'm', 'f')`,
	parameter: func(n int) string { return "$" + strconv.Itoa(n) },
	// A table that has just been filled has no statistics. The planner then takes it for tiny, and would scan it once for
	// each row of another table. Hash joins take linear time, whatever it has estimated.
	expectFullScans: "set local enable_nestloop = off",
	bulkRows:        250,
}

// connectionLifetime is how long a connection is reused. After a failover, the previous server may still accept writes on
// the connections that it has, and only a new one follows the address.
const connectionLifetime = 30 * time.Second

// postgresServer is the engine for the schema dems of a PostgreSQL database.
//
// It keeps no state in a connection from one transaction to the next, because a pooler gives each transaction another one.
type postgresServer struct {
	target   string
	config   *pgx.ConnConfig // as it was last read from target
	readOnly bool
	pool     *sql.DB
	waiting  func(cause string)

	marker       int32 // identifies the transactions of this engine on the server; see postgres_locks.go
	hasConnected bool
	working      atomic.Pointer[postgresHost] // of the newest connection in pool, or nil
}

func openPostgres(target string, readOnly bool, waiting func(string)) (engine, error) {
	p := &postgresServer{target: target, readOnly: readOnly, waiting: waiting, marker: rand.Int32()}

	// The parser's own error quotes the URL, and hides the password only where it recognizes it.
	if err := p.readConfig(); err != nil || hasAmbiguousPassword(target) {
		return nil, errors.New("the PostgreSQL URL is not valid. Use the form postgres://USER@HOST:PORT/DATABASE, and check its " +
			"parameters and the files that they refer to. Put the password in PGPASSWORD, or percent-encode it in the URL")
	}

	useCurrentFiles := func(_ context.Context, config *pgx.ConnConfig) error {
		_ = p.readConfig() // while a password file or a certificate is being replaced, the previous one serves
		*config = *p.config
		p.preferWorkingHost(&config.Config)
		p.noteWorkingHost(&config.Config)
		return nil
	}
	// The driver's ping has no time limit. Instead, begin replaces a connection that turns out to be closed.
	never := func(context.Context, stdlib.ShouldPingParams) bool { return false }

	p.pool = stdlib.OpenDB(*p.config, stdlib.OptionBeforeConnect(useCurrentFiles), stdlib.OptionShouldPing(never))
	p.pool.SetConnMaxLifetime(connectionLifetime)
	return p, nil
}

// readConfig sets p.config from p.target, the environment, and the files that they refer to.
func (p *postgresServer) readConfig() error {
	config, err := pgx.ParseConfig(p.target)
	if err != nil {
		return err
	}

	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, 10*time.Second)
	config.RuntimeParams["client_encoding"] = "UTF8" // otherwise the server assumes the database's encoding
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "demsmirror")
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec // the other modes keep named statements, or guess types
	if !p.readOnly {
		config.ValidateConnect = requireWritable
	}
	p.config = config
	return nil
}

// requireWritable rejects a new connection that cannot write, so that the driver tries the next host in the URL.
//
// Unlike the driver's own check, it leaves a transaction open on a rejected connection. That makes a pooler close its
// connection to the server. Otherwise the pooler would offer the same one again, long after the database is writable.
func requireWritable(ctx context.Context, conn *pgconn.PgConn) error {
	results, err := conn.Exec(ctx, "begin; select where current_setting('transaction_read_only') = 'on'").ReadAll()
	switch {
	case err != nil:
		return err
	case len(results[len(results)-1].Rows) > 0:
		return errReadOnly
	}
	return conn.Exec(ctx, "rollback").Close()
}

// hasAmbiguousPassword reports whether a URL's password may contain @, / or ?. A part of it would be taken for the host or
// the database, and would then appear in messages.
func hasAmbiguousPassword(target string) bool {
	_, rest, isURL := strings.Cut(target, "://")
	end := strings.LastIndex(rest, "@")
	return isURL && end >= 0 && strings.ContainsAny(rest[:end], "@/?#")
}

func (p *postgresServer) name() string {
	host := cmp.Or(p.working.Load(), &postgresHost{name: p.config.Host, port: p.config.Port})
	return fmt.Sprintf("the database %s on %s:%d", p.database(), host.name, host.port)
}

func (p *postgresServer) database() string { return cmp.Or(p.config.Database, p.config.User) }

func (p *postgresServer) dialect() *dialect                { return &postgresDialect }
func (p *postgresServer) exists() (bool, error)            { return true, nil }
func (p *postgresServer) checkpoint(context.Context) error { return nil }
func (p *postgresServer) close() error                     { return p.pool.Close() }

// tryNewCopy fails in a database that would let a new copy down later: one whose encoding lacks some characters, or in
// which the user cannot create the temporary tables for an export. The character is outside the Basic Multilingual Plane.
const tryNewCopy = "create temporary table dems_trial on commit drop as select '\U0001D11E' as title"

func (p *postgresServer) prepare(ctx context.Context) error {
	s, err := p.lock(ctx)
	if err != nil {
		return err
	}
	defer s.close()

	var hasSchema, hasTables bool
	err = s.query("select to_regnamespace('dems') is not null, exists ("+postgresDialect.listTables+")", nil, nil,
		func(row Row) error { return row.Scan(&hasSchema, &hasTables) })
	if err != nil || hasTables {
		return err
	}

	if _, err := s.exec(tryNewCopy, nil); err != nil {
		return err
	}
	// "If not exists" would need the right to create schemas, even if an administrator has created this one.
	if !hasSchema {
		if _, err := s.exec("create schema dems", nil); err != nil {
			return schemaError{err}
		}
	}
	return s.finish()
}

// requireSchemaAccess fails if the user may not use the schema. Otherwise the server would leave the schema out of the search
// path, and report that the tables don't exist.
const requireSchemaAccess = "select to_regclass('dems.sync');"

func (p *postgresServer) lock(ctx context.Context) (session, error) {
	// At a stricter isolation level, the transaction would not see what was committed while it waited for the lock.
	return p.begin(ctx, true, "begin isolation level read committed;"+ownLimits+p.takeMarker()+takeWriteLock+requireSchemaAccess+
		"set local jit = off; set local search_path = dems")
}

func (p *postgresServer) read(ctx context.Context) (session, error) {
	limits := ownLimits
	if p.readOnly { // a user's query keeps the user's limits
		limits = ""
	}

	// The user's own schemas stay in the path, so a query can join the copy with a shop's tables.
	const findCopyFirst = "select set_config('search_path', 'dems, ' || coalesce(nullif(current_setting('search_path'), ''), 'public'), true)"
	return p.begin(ctx, false, "begin read only;"+limits+p.takeMarker()+requireSchemaAccess+findCopyFirst)
}

// begin begins a transaction with the statements first. Unless it writes, it is never committed.
//
// All of first is sent in one message, so a connection that goes silent cannot leave a transaction without its time limit.
func (p *postgresServer) begin(ctx context.Context, writes bool, first string) (session, error) {
	for isRetry := false; ; isRetry = true {
		conn, err := p.pool.Conn(ctx)
		if err != nil {
			return nil, err
		}
		p.hasConnected = true

		s := p.newSession(ctx, conn, writes)
		if _, err = s.exec(first, nil); err == nil {
			return s, nil
		}
		if sqlState(err) == lockNotAvailable {
			s.endAbandonedWriter()
			err = errLocked
		}
		s.close()

		// Servers and poolers close idle connections. That is no outage, as long as a new one works.
		if isRetry || errors.Is(err, errLocked) || errors.Is(err, errSilent) {
			return nil, err
		}
	}
}
