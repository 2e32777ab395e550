// Package database hides the differences between SQLite and PostgreSQL: how to connect, how to take the write lock, the
// names of three column types, and what an error means. It knows nothing about events or tickets, and starts no goroutine.
//
// Statements use the SQL that both databases share, with parameters such as $1. They write the column types that differ
// as {id}, {instant} and {day}.
package database

import (
	"context"
	"database/sql"
	"errors"
	"regexp"
	"strings"
)

// engine is one kind of database.
type engine interface {
	// name identifies the database in messages. It contains no password.
	name() string
	// exists reports whether there is anything to connect to. Only a SQLite file can be missing.
	exists() (bool, error)
	// prepare creates what must exist before the first table can be created, and lets readers work beside a writer.
	prepare(ctx context.Context, db *sql.DB) error
	// lock begins a transaction that has the write lock. It returns errLocked if it has waited a while in vain.
	lock(ctx context.Context, db *sql.DB) (*sql.Tx, error)
	// read begins a transaction that cannot write.
	read(ctx context.Context, db *sql.DB) (*sql.Tx, error)
	dialect() *dialect
	// explain classifies an error of the driver.
	explain(err error) *Error
}

// dialect has the differences in SQL.
type dialect struct {
	types      *strings.Replacer // fills in {id}, {instant} and {day}
	listTables string            // selects the names of the tables where the copy belongs
	// parameter returns the text of parameter number n in a statement that uses each parameter once, in order.
	parameter func(n int) string
	// expectFullScans is the statement of Tx.ExpectFullScans, if the database needs one.
	expectFullScans string
	// bulkRows is the number of rows or keys in one statement. More of them save round trips to a server.
	bulkRows int
}

var errLocked = errors.New("another program has the write lock")

// Error is a failure of the database.
type Error struct {
	Kind   Kind
	Name   string // of the database
	Advice string // what to do; may be empty
	Err    error
}

// Kind says whether an Error can clear without help.
type Kind int

// The kinds.
const (
	Permanent   Kind = iota // a person has to act, as for a wrong password
	Unavailable             // the server is down, restarting or overloaded
	NoSpace                 // writing failed, usually because the disk is full
)

func (e *Error) Error() string {
	text := e.Name + ": " + e.Err.Error()
	if e.Advice != "" {
		text += "; " + e.Advice
	}
	return text
}

func (e *Error) Unwrap() error { return e.Err }

// DB is a database. It connects when it is first used, and again after a failure.
type DB struct {
	engine engine
	pool   *sql.DB
}

var (
	scheme = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+:.-]*):/|^(file|sqlite3?):`)
	// keywords matches PostgreSQL's other form of connection string, such as "host=db user=shop".
	keywords = regexp.MustCompile(`(^|\s)(host|dbname|user|password|service)\s*=`)
)

// Open returns the database that target identifies: a PostgreSQL URL, or else the path of a SQLite file. It creates nothing.
// With readOnly, the database cannot be changed.
func Open(target string, readOnly bool) (*DB, error) {
	switch {
	case strings.HasPrefix(target, "postgres://"), strings.HasPrefix(target, "postgresql://"), keywords.MatchString(target):
		return openPostgres(target, readOnly)
	case scheme.MatchString(target): // as a file name, it could put a password into the directory and into messages
		return nil, errors.New("the database must be the path of a SQLite file, or a URL that begins with postgres://")
	}
	return openSQLite(target, readOnly)
}

// Name identifies the database in messages. It contains no password.
func (db *DB) Name() string { return db.engine.name() }

// Exists reports false for a SQLite file that has not been created.
func (db *DB) Exists() (bool, error) {
	exists, err := db.engine.exists()
	return exists, db.explain(err)
}

// Prepare creates the SQLite file or the PostgreSQL schema, unless it exists.
func (db *DB) Prepare(ctx context.Context) error { return db.explain(db.engine.prepare(ctx, db.pool)) }

// Close closes the connections.
func (db *DB) Close() error { return db.explain(db.pool.Close()) }

// Read calls work in a transaction that cannot write. It does not wait for writers.
func (db *DB) Read(ctx context.Context, work func(*Tx) error) error {
	begun, err := db.engine.read(ctx, db.pool)
	if err != nil {
		return db.explain(err)
	}
	defer begun.Rollback()

	return work(db.newTx(ctx, begun))
}

// Write calls work in a transaction that has the write lock, and commits it unless work fails. It waits for the lock until
// ctx is done, and calls waiting every few seconds meanwhile.
func (db *DB) Write(ctx context.Context, waiting func(), work func(*Tx) error) error {
	begun, err := db.engine.lock(ctx, db.pool)
	for errors.Is(err, errLocked) {
		waiting()
		begun, err = db.engine.lock(ctx, db.pool)
	}
	if err != nil {
		return db.explain(err)
	}
	defer begun.Rollback()

	if err := work(db.newTx(ctx, begun)); err != nil {
		return err
	}
	return db.explain(begun.Commit())
}

func (db *DB) explain(err error) error {
	if err == nil {
		return nil
	}

	explained := db.engine.explain(err)
	explained.Name = db.Name()
	return explained
}
