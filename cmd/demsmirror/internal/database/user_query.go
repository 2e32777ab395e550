package database

import (
	"cmp"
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
	var (
		columns         []*sql.ColumnType
		names, cells    []string
		values, targets []any
		stopped         error // of each
	)
	describe := func(types []*sql.ColumnType) {
		columns = types
		cells = make([]string, len(types))
		values = make([]any, len(types))
		for i, column := range columns {
			names = append(names, column.Name())
			targets = append(targets, &values[i])
		}
		stopped = each(names)
	}

	err := t.session.query(query, nil, describe, func(row Row) error {
		if err := cmp.Or(stopped, row.Scan(targets...)); err != nil {
			return err
		}
		for i, value := range values {
			cells[i] = cellText(value, columns[i])
		}
		stopped = each(cells)
		return stopped
	})
	return cmp.Or(stopped, t.db.explain(err))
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
