package database

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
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

// takeLock begins every transaction that writes.
//
// The lock is an advisory one, whose key is "dems" in ASCII, so it exists before the tables do and blocks no reader. The
// server releases it after five idle minutes, in case the mirror's machine has vanished without closing its connection.
// The settings last only for the transaction, so a connection pooler does not pass them on to other clients.
const takeLock = `
	set local lock_timeout = '3s';
	select pg_advisory_xact_lock(1684368755);
	set local lock_timeout = 0;
	set local statement_timeout = 0;
	set local idle_in_transaction_session_timeout = '5min';
	set local jit = off;
	set local search_path = dems`

// postgresServer is the engine for the schema dems of a PostgreSQL database.
type postgresServer struct {
	config   *pgx.ConnConfig
	readOnly bool
}

func openPostgres(target string, readOnly bool) (*DB, error) {
	// The parser's own error quotes the URL, and hides the password only where it recognizes it.
	config, err := pgx.ParseConfig(target)
	if err != nil || hasAmbiguousPassword(target) {
		return nil, errors.New("the PostgreSQL URL is not valid. Use the form postgres://USER@HOST:PORT/DATABASE, and check its " +
			"parameters and the files that they refer to. Put the password in PGPASSWORD, or percent-encode it in the URL")
	}

	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, 10*time.Second)
	config.RuntimeParams["client_encoding"] = "UTF8" // otherwise the server assumes the database's encoding
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "demsmirror")
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec // a cached statement would outlive the temporary tables
	return &DB{engine: &postgresServer{config, readOnly}, pool: stdlib.OpenDB(*config)}, nil
}

// hasAmbiguousPassword reports whether a URL's password may contain @, / or ?. A part of it would be taken for the host or
// the database, and would then appear in messages.
func hasAmbiguousPassword(target string) bool {
	_, rest, isURL := strings.Cut(target, "://")
	end := strings.LastIndex(rest, "@")
	return isURL && end >= 0 && strings.ContainsAny(rest[:end], "@/?#")
}

func (p *postgresServer) name() string {
	return fmt.Sprintf("the database %s on %s:%d", cmp.Or(p.config.Database, p.config.User), p.config.Host, p.config.Port)
}

func (p *postgresServer) dialect() *dialect     { return &postgresDialect }
func (p *postgresServer) exists() (bool, error) { return true, nil }

func (p *postgresServer) prepare(ctx context.Context, db *sql.DB) error {
	// "If not exists" would need the right to create schemas, even if an administrator has created this one.
	var exists bool
	err := db.QueryRowContext(ctx, "select to_regnamespace('dems') is not null").Scan(&exists)
	if err != nil || exists {
		return err
	}

	_, err = db.ExecContext(ctx, "create schema dems")
	if state := sqlState(err); state == duplicateSchema || state == uniqueViolation { // another mirror was faster
		return nil
	}
	return err
}

func (p *postgresServer) lock(ctx context.Context, db *sql.DB) (*sql.Tx, error) {
	// At a stricter isolation level, the transaction would not see what was committed while it waited for the lock.
	tx, err := begin(ctx, db, &sql.TxOptions{Isolation: sql.LevelReadCommitted}, takeLock)
	if sqlState(err) == lockNotAvailable {
		return nil, errLocked
	}
	return tx, err
}

func (p *postgresServer) read(ctx context.Context, db *sql.DB) (*sql.Tx, error) {
	// The user's own schemas stay in the path, so a query can join the copy with a shop's tables.
	const findCopyFirst = "select set_config('search_path', 'dems, ' || coalesce(nullif(current_setting('search_path'), ''), 'public'), true)"
	return begin(ctx, db, &sql.TxOptions{ReadOnly: true}, findCopyFirst)
}

// begin begins a transaction, and runs its first statements.
func begin(ctx context.Context, db *sql.DB, options *sql.TxOptions, statements string) (*sql.Tx, error) {
	tx, err := db.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	if _, err := tx.ExecContext(ctx, statements); err != nil {
		_ = tx.Rollback() // the first error is the cause
		return nil, err
	}
	return tx, nil
}

// PostgreSQL's error codes.
const (
	uniqueViolation       = "23505"
	readOnlyTransaction   = "25006"
	wrongPassword         = "28P01"
	insufficientPrivilege = "42501"
	duplicateSchema       = "42P06"
	diskFull              = "53100"
	objectInUse           = "55006"
	lockNotAvailable      = "55P03"
)

func (p *postgresServer) explain(err error) *Error {
	explained := &Error{Err: err}
	failed, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case !ok && p.isTLSMistake(err):
		explained.Advice = "check sslmode and sslrootcert in the URL"
		return explained
	case !ok: // the server has not responded
		explained.Kind, explained.Advice = Unavailable, "check the address, and that the server is running"
		if cause, ok := errors.AsType[*net.OpError](err); ok { // err repeats it for each attempt
			explained.Err = cause
		}
		return explained
	}

	explained.Err = failed // a failed connection also lists every other attempt, such as the one with TLS
	switch failed.Code {
	case readOnlyTransaction:
		if p.readOnly { // the user's query has tried to write
			return explained
		}
	case wrongPassword:
		explained.Advice = "check the user, and the password in PGPASSWORD, ~/.pgpass or the URL"
	case insufficientPrivilege:
		explained.Advice = "demsmirror must own the schema dems or be allowed to create it, and must be allowed to create temporary tables"
	case objectInUse, lockNotAvailable:
		explained.Kind = Unavailable
	case diskFull:
		explained.Kind, explained.Advice = NoSpace, "free some space on the database server. Nothing has been lost"
	}

	// The first two characters are the class of the error.
	switch failed.Code[:min(2, len(failed.Code))] {
	case "08", // the connection failed
		"25", // the server is read-only during a failover, or the transaction was idle for too long
		"40", // a deadlock
		"53", // the server is short of memory or connections
		"57", // the server is starting or stopping
		"58": // an I/O error
		explained.Kind = cmp.Or(explained.Kind, Unavailable)
	}
	return explained
}

// isTLSMistake reports whether a connection has failed because the server does not offer the encryption that the URL demands.
func (p *postgresServer) isTLSMistake(err error) bool {
	// With sslmode=prefer, err also lists the attempt with TLS when it was the one without TLS that failed.
	if slices.ContainsFunc(p.config.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.TLSConfig == nil }) {
		return false
	}

	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isOfUnknownCA := errors.AsType[x509.UnknownAuthorityError](err)          // with sslmode=verify-ca, the driver does the check
	isRefused := strings.Contains(err.Error(), "server refused TLS connection") // the driver has no type for this
	return isUntrusted || isOfUnknownCA || isRefused
}

// sqlState returns the code of a PostgreSQL error, and "" for other errors.
func sqlState(err error) string {
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failed.Code
	}
	return ""
}
