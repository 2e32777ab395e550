// Package database hides the differences between SQLite and PostgreSQL: how to connect, how to take the write lock, the
// names of three column types, and what an error means. It knows nothing about events or tickets. Each transaction in
// PostgreSQL has a goroutine that watches its connection.
//
// Statements use the SQL that both databases share, with parameters such as $1. They write the column types that differ
// as {id}, {instant} and {day}.
package database

import (
	"context"
	"database/sql"
	"errors"
	"iter"
	"regexp"
	"strings"
)

// engine is one kind of database.
type engine interface {
	// name identifies the database in messages. It contains no password.
	name() string
	// exists reports whether there is anything to connect to. Only a SQLite file can be missing.
	exists() (bool, error)
	// prepare creates what must exist before the first table can be created, and lets readers work beside a writer. Like
	// lock, it can return errLocked.
	prepare(ctx context.Context) error
	// lock begins a transaction that has the write lock. It returns errLocked if it has waited a while in vain.
	lock(ctx context.Context) (session, error)
	// read begins a transaction that cannot write.
	read(ctx context.Context) (session, error)
	checkpoint(ctx context.Context) error
	close() error
	dialect() *dialect
	// explain classifies an error of the driver.
	explain(err error) *Error
}

// session is a transaction of an engine.
type session interface {
	exec(statement string, arguments []any) (sql.Result, error)
	// query calls columns once, unless it is nil, and then each for every row.
	query(query string, arguments []any, columns func([]*sql.ColumnType), each func(Row) error) error
	// repeat runs statement once for each list of arguments. each is nil if the statement returns no rows.
	repeat(statement string, arguments iter.Seq[[]any], each func(Row) error) error
	expectLongStatements()
	// finish ends a transaction whose work has succeeded, and commits what it has written.
	finish() error
	// close rolls the transaction back unless it has finished, and releases its connection.
	close()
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

// undoChanges is the advice for a statement of the mirror that the database rejects.
const undoChanges = "if somebody has altered the copy's tables, or added a constraint or a trigger, undo that. Otherwise make a new " +
	"copy in a new database"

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

// DB is a database. It connects when it is first used, and again after a failure. It runs one transaction at a time.
type DB struct {
	engine engine

	// Waiting, if set, is called every few seconds while a transaction waits for another program or for a slow server. It
	// may be called from another goroutine.
	Waiting func(cause string)
}

var (
	scheme = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+:.-]*):/|^(file|sqlite3?):`)
	// keywords matches PostgreSQL's other form of connection string, such as "host=db user=shop".
	keywords = regexp.MustCompile(`(^|\s)(host|dbname|user|password|service)\s*=`)
)

// Open returns the database that target identifies: a PostgreSQL URL, or else the path of a SQLite file. It creates nothing.
// With readOnly, the database cannot be changed.
func Open(target string, readOnly bool) (db *DB, err error) {
	db = new(DB)
	switch {
	case strings.HasPrefix(target, "postgres://"), strings.HasPrefix(target, "postgresql://"), keywords.MatchString(target):
		db.engine, err = openPostgres(target, readOnly, db.noteWait)
	case scheme.MatchString(target): // as a file name, it could put a password into the directory and into messages
		err = errors.New("the database must be the path of a SQLite file, or a URL that begins with postgres://")
	default:
		db.engine, err = openSQLite(target, readOnly)
	}
	if err != nil {
		return nil, err
	}
	return db, nil
}

func (db *DB) noteWait(cause string) {
	if db.Waiting != nil {
		db.Waiting(cause)
	}
}

// Name identifies the database in messages. It contains no password.
func (db *DB) Name() string { return db.engine.name() }

// Exists reports false for a SQLite file that has not been created.
func (db *DB) Exists() (bool, error) {
	exists, err := db.engine.exists()
	return exists, db.explain(err)
}

// Prepare creates the SQLite file or the PostgreSQL schema, unless it exists. It fails if a new copy would not work there.
func (db *DB) Prepare(ctx context.Context) error {
	return db.awaitLock(func() error { return db.engine.prepare(ctx) })
}

// Checkpoint moves the committed changes from SQLite's write-ahead log into its main file. It does not wait for readers, and
// leaves the changes that would disturb them for the next call.
func (db *DB) Checkpoint(ctx context.Context) error { return db.explain(db.engine.checkpoint(ctx)) }

// Close closes the connections.
func (db *DB) Close() error { return db.explain(db.engine.close()) }

// Read calls work in a transaction that cannot write. It does not wait for writers.
func (db *DB) Read(ctx context.Context, work func(*Tx) error) error {
	begun, err := db.engine.read(ctx)
	if err != nil {
		return db.explain(err)
	}
	return db.run(begun, work)
}

// Write calls work in a transaction that has the write lock, and commits it unless work fails. It waits for the lock until
// ctx is done. If it returns an *Error of the kind Unavailable, the transaction may have been committed.
func (db *DB) Write(ctx context.Context, work func(*Tx) error) error {
	var begun session
	err := db.awaitLock(func() (err error) {
		begun, err = db.engine.lock(ctx)
		return err
	})
	if err != nil {
		return err
	}
	return db.run(begun, work)
}

// awaitLock calls try until it returns something other than errLocked.
func (db *DB) awaitLock(try func() error) error {
	for {
		if err := try(); !errors.Is(err, errLocked) {
			return db.explain(err)
		}
		db.noteWait("waiting for another program to release the database's write lock")
	}
}

func (db *DB) run(begun session, work func(*Tx) error) error {
	defer begun.close()
	if err := work(&Tx{db: db, session: begun, dialect: db.engine.dialect()}); err != nil {
		return err
	}
	return db.explain(begun.finish())
}

func (db *DB) explain(err error) error {
	if err == nil {
		return nil
	}

	explained := db.engine.explain(err)
	explained.Name = db.Name()
	return explained
}
