package database

import (
	"database/sql"
	"fmt"
	"strconv"
	"time"
)

// InstantLayout is the format of times in SQLite, and in the results of UserQuery. Times are in UTC, and all have the same
// length, so their order as text is their order in time.
const InstantLayout = "2006-01-02T15:04:05.000Z"

// UserQuery runs a query exactly as a user has written it. It calls each with the names of the columns, and then with the
// text of every row. NULL is the empty string. The slice is valid only until each returns.
func (t *Tx) UserQuery(query string, each func(cells []string) error) error {
	rows, err := t.tx.QueryContext(t.ctx, query)
	if err != nil {
		return t.db.explain(err)
	}
	defer rows.Close()

	columns, err := rows.ColumnTypes()
	if err != nil {
		return t.db.explain(err)
	}
	cells, values, targets := make([]string, len(columns)), make([]any, len(columns)), make([]any, len(columns))
	for i, column := range columns {
		cells[i], targets[i] = column.Name(), &values[i]
	}

	for err = each(cells); err == nil && rows.Next(); err = each(cells) {
		if err := rows.Scan(targets...); err != nil {
			return t.db.explain(err)
		}
		for i, value := range values {
			cells[i] = cellText(value, columns[i])
		}
	}
	if err != nil {
		return err
	}
	return t.db.explain(rows.Err())
}

func cellText(value any, column *sql.ColumnType) string {
	switch value := value.(type) {
	case nil:
		return ""
	case []byte:
		return string(value)
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64) // a large total gets no exponent
	case time.Time:
		switch column.DatabaseTypeName() {
		case "DATE":
			return value.Format(time.DateOnly)
		case "TIMESTAMP": // it has no time zone, so it must not look like UTC
			return value.Format(time.DateTime)
		}
		return value.UTC().Format(InstantLayout)
	}
	return fmt.Sprint(value)
}
