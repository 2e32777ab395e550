package mirror

import (
	"database/sql"
	"database/sql/driver"
	"time"

	"dems/cmd/demsmirror/internal/database"
)

// These are the types of the columns. The zero value of each is NULL in the database.
type (
	text    string
	instant string // in database.InstantLayout
	day     string // such as 2031-05-12
	ref     int64  // the id of an event or order, or the number of a ticket
)

func instantOf(t time.Time) instant {
	if t.IsZero() {
		return ""
	}
	return instant(t.UTC().Format(database.InstantLayout))
}

// dayIn returns the day of i in a time zone, and no day if i is unknown.
func (i instant) dayIn(zone *time.Location) day {
	t, err := time.Parse(database.InstantLayout, string(i))
	if err != nil {
		return ""
	}
	return day(t.In(zone).Format(time.DateOnly))
}

func (t text) Value() (driver.Value, error)    { return nullIfZero(string(t)), nil }
func (i instant) Value() (driver.Value, error) { return nullIfZero(string(i)), nil }
func (d day) Value() (driver.Value, error)     { return nullIfZero(string(d)), nil }
func (r ref) Value() (driver.Value, error)     { return nullIfZero(int64(r)), nil }

func nullIfZero[T comparable](value T) driver.Value {
	var zero T
	if value == zero {
		return nil
	}
	return value
}

func (t *text) Scan(source any) error    { return scanText(t, source, database.InstantLayout) }
func (i *instant) Scan(source any) error { return scanText(i, source, database.InstantLayout) }
func (d *day) Scan(source any) error     { return scanText(d, source, time.DateOnly) }

// scanText stores source as text. SQLite returns times and days as text already, while PostgreSQL's are formatted with layout.
func scanText[T ~string](target *T, source any, layout string) error {
	if t, ok := source.(time.Time); ok {
		source = t.UTC().Format(layout)
	}

	var scanned sql.NullString
	err := scanned.Scan(source)
	*target = T(scanned.String)
	return err
}

func (r *ref) Scan(source any) error {
	var scanned sql.NullInt64
	err := scanned.Scan(source)
	*r = ref(scanned.Int64)
	return err
}
