package database

import (
	"database/sql"
	"slices"
	"strings"
)

// Tx is a transaction. Its methods return an *Error if the database fails.
type Tx struct {
	db      *DB
	session session
	dialect *dialect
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
	result, err := t.session.exec(t.dialect.types.Replace(statement), arguments)
	if err != nil {
		return 0, t.db.explain(err)
	}

	changed, err := result.RowsAffected()
	return changed, t.db.explain(err)
}

// ExpectLongStatements declares that the remaining statements can take minutes. The transaction then waits for a response
// even if it cannot find out whether the server is still working on it.
func (t *Tx) ExpectLongStatements() { t.session.expectLongStatements() }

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
	return t.db.explain(t.session.query(t.dialect.types.Replace(query), arguments, nil, each))
}

// Count returns the result of a query that selects one number.
func (t *Tx) Count(query string, arguments ...any) (count int64, err error) {
	err = t.Query(query, arguments, func(row Row) error { return row.Scan(&count) })
	return count, err
}

// readRows calls columns once, unless it is nil, and then each for every row. It closes rows.
func readRows(rows *sql.Rows, columns func([]*sql.ColumnType), each func(Row) error) error {
	defer rows.Close()

	if columns != nil {
		types, err := rows.ColumnTypes()
		if err != nil {
			return err
		}
		columns(types)
	}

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
func (t *Tx) ExecBulk(bulk Bulk, rows [][]any) error { return t.QueryBulk(bulk, rows, nil) }

// QueryBulk runs a query for some rows of values, and calls each for every row of the results.
func (t *Tx) QueryBulk(bulk Bulk, rows [][]any, each func(Row) error) error {
	// The full parts share one statement, and the remaining rows need a shorter one.
	remaining := len(rows) % t.dialect.bulkRows
	full := len(rows) - remaining
	if err := t.inParts(bulk, rows[:full], t.dialect.bulkRows, each); err != nil {
		return err
	}
	return t.inParts(bulk, rows[full:], remaining, each)
}

// inParts runs a statement for each part of rows. len(rows) is a multiple of size, the number of rows in a part.
func (t *Tx) inParts(bulk Bulk, rows [][]any, size int, each func(Row) error) error {
	if len(rows) == 0 {
		return nil
	}

	arguments := func(yield func([]any) bool) {
		for part := range slices.Chunk(rows, size) {
			if !yield(slices.Concat(part...)) {
				return
			}
		}
	}
	return t.db.explain(t.session.repeat(t.expand(bulk, size), arguments, each))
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
