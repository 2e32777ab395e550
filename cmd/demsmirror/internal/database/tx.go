package database

import (
	"context"
	"database/sql"
	"slices"
	"strings"
)

// Tx is a transaction. Its methods return an *Error if the database fails.
type Tx struct {
	ctx     context.Context
	db      *DB
	tx      *sql.Tx
	dialect *dialect

	// prepared lasts only for the transaction, so PostgreSQL keeps no plan that it made for a much smaller table.
	prepared map[string]*sql.Stmt
}

func (db *DB) newTx(ctx context.Context, tx *sql.Tx) *Tx {
	return &Tx{ctx: ctx, db: db, tx: tx, dialect: db.engine.dialect(), prepared: map[string]*sql.Stmt{}}
}

// Tables returns the names of the tables and views in the SQLite file or the PostgreSQL schema.
func (t *Tx) Tables() (names []string, err error) {
	err = t.Query(t.dialect.listTables, nil, func(row Row) error {
		names = append(names, "")
		return row.Scan(&names[len(names)-1])
	})
	return names, err
}

// Exec runs a statement, and returns the number of rows that it changed.
func (t *Tx) Exec(statement string, arguments ...any) (int64, error) {
	result, err := t.tx.ExecContext(t.ctx, t.dialect.types.Replace(statement), arguments...)
	if err != nil {
		return 0, t.db.explain(err)
	}

	changed, err := result.RowsAffected()
	return changed, t.db.explain(err)
}

// ExpectFullScans tells the database that the rest of the transaction joins whole tables.
func (t *Tx) ExpectFullScans() (err error) {
	if t.dialect.expectFullScans != "" {
		_, err = t.Exec(t.dialect.expectFullScans)
	}
	return err
}

// Row is the current row of a query.
type Row interface {
	Scan(targets ...any) error
}

// Query calls each for every row of a query.
func (t *Tx) Query(query string, arguments []any, each func(Row) error) error {
	rows, err := t.tx.QueryContext(t.ctx, t.dialect.types.Replace(query), arguments...)
	return t.db.explain(eachRow(rows, err, each))
}

// Count returns the result of a query that selects one number.
func (t *Tx) Count(query string, arguments ...any) (count int64, err error) {
	err = t.Query(query, arguments, func(row Row) error { return row.Scan(&count) })
	return count, err
}

func eachRow(rows *sql.Rows, err error, each func(Row) error) error {
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		if err := each(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// Bulk is a statement that takes many rows of values, with few round trips.
type Bulk struct {
	SQL string // it has {rows} where the values belong
	Row string // the values of one row, with ? for each parameter, such as "(cast(? as bigint), ?)"
}

// ExecBulk runs a statement for some rows of values.
func (t *Tx) ExecBulk(bulk Bulk, rows [][]any) error {
	return t.inParts(bulk, rows, func(statement *sql.Stmt, arguments []any) error {
		_, err := statement.ExecContext(t.ctx, arguments...)
		return err
	})
}

// QueryBulk runs a query for some rows of values, and calls each for every row of the results.
func (t *Tx) QueryBulk(bulk Bulk, rows [][]any, each func(Row) error) error {
	return t.inParts(bulk, rows, func(statement *sql.Stmt, arguments []any) error {
		found, err := statement.QueryContext(t.ctx, arguments...)
		return eachRow(found, err, each)
	})
}

// inParts calls run with a statement and its arguments for each part of rows that fits into one statement.
func (t *Tx) inParts(bulk Bulk, rows [][]any, run func(*sql.Stmt, []any) error) error {
	var statement *sql.Stmt
	for part := range slices.Chunk(rows, t.dialect.bulkRows) {
		// All parts but the last have the same length, and share a statement.
		if statement == nil || len(part) < t.dialect.bulkRows {
			var err error
			if statement, err = t.prepare(t.expand(bulk, len(part))); err != nil {
				return t.db.explain(err)
			}
		}
		if err := run(statement, slices.Concat(part...)); err != nil {
			return t.db.explain(err)
		}
	}
	return nil
}

func (t *Tx) prepare(text string) (statement *sql.Stmt, err error) {
	if t.prepared[text] == nil {
		t.prepared[text], err = t.tx.PrepareContext(t.ctx, text)
	}
	return t.prepared[text], err
}

// expand returns the text of a statement for count rows.
func (t *Tx) expand(bulk Bulk, count int) string {
	pieces := strings.Split(strings.Repeat(", "+bulk.Row, count)[len(", "):], "?")

	var values strings.Builder
	for n, piece := range pieces {
		if n > 0 {
			values.WriteString(t.dialect.parameter(n))
		}
		values.WriteString(piece)
	}
	return strings.Replace(bulk.SQL, "{rows}", values.String(), 1)
}
