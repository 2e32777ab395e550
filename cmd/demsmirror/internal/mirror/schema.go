package mirror

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dems/cmd/demsmirror/internal/database"
)

// schemaVersion is the version of the tables that this code reads and writes.
const schemaVersion = 1

//go:embed schema.sql
var schema string

// errNoCopy means that the database is missing or empty, so a copy can be created in it.
var errNoCopy = errors.New("the database has no copy")

// syncState is the row of the table sync.
type syncState struct {
	cluster       text // empty until the first page or export has been committed
	bookmark      text
	syncedAt      instant
	lastChangeAt  instant
	completeSince instant
	verifiedAt    instant // empty until the first run has finished
}

// fields are in the order of the columns in readState and save.
func (s *syncState) fields() []any {
	return []any{&s.cluster, &s.bookmark, &s.syncedAt, &s.lastChangeAt, &s.completeSince, &s.verifiedAt}
}

func (s *syncState) save(tx *database.Tx) error {
	_, err := tx.Exec(`update sync set
		cluster_id = $1, bookmark = $2, synced_at = $3, last_change_at = $4, complete_since = $5, verified_at = $6`, s.fields()...)
	return err
}

// inspect returns the state of the copy in db without changing anything, or errNoCopy.
func inspect(ctx context.Context, db *database.DB) (state *syncState, err error) {
	exists, err := db.Exists()
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, errNoCopy
	}

	err = db.Read(ctx, func(tx *database.Tx) (err error) {
		state, err = readState(tx, db.Name())
		return err
	})
	return state, err
}

// Check returns an error unless db contains a copy that this version understands.
func Check(ctx context.Context, db *database.DB) error {
	_, err := inspect(ctx, db)
	if errors.Is(err, errNoCopy) {
		return fmt.Errorf("there is no copy in %s; check the name, or make a copy by running demsmirror without --query or --verify", db.Name())
	}
	return err
}

// readState returns the row of sync, or errNoCopy. Every transaction calls it, so a mirror stops as soon as a newer one has
// migrated the tables.
func readState(tx *database.Tx, name string) (*syncState, error) {
	tables, err := tx.Tables()
	if err != nil {
		return nil, err
	}
	if len(tables) == 0 {
		return nil, errNoCopy
	}

	notCopy := fmt.Errorf("%s has tables that are not a copy made by demsmirror, and has not been changed; use a new database", name)
	if !slices.Contains(tables, "sync") {
		return nil, notCopy
	}

	// Somebody else's table may be called sync, too. Looking at its columns tells that from a failure of the database.
	var columns []string
	err = tx.UserQuery("select * from sync limit 0", func(names []string) error {
		columns = slices.Clone(names)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if !slices.Contains(columns, "schema_version") {
		return nil, notCopy
	}

	version, err := tx.Count("select coalesce(max(schema_version), 0) from sync")
	switch {
	case err != nil:
		return nil, err
	case version > schemaVersion:
		return nil, fmt.Errorf("%s has schema version %d, but this demsmirror supports only version %d; upgrade demsmirror",
			name, version, schemaVersion)
	case version < 1:
		return nil, notCopy
	}

	state := new(syncState)
	err = tx.Query("select cluster_id, bookmark, synced_at, last_change_at, complete_since, verified_at from sync", nil,
		func(row database.Row) error { return row.Scan(state.fields()...) })
	return state, err
}

// createTables creates the copy's tables, unless they exist.
func createTables(tx *database.Tx, name string) error {
	_, err := readState(tx, name)
	if errors.Is(err, errNoCopy) {
		_, err = tx.Exec(schema)
	}
	return err
}

// tryWrites runs each kind of statement that changes can need, without changing a row. So a missing right, column or key
// is reported at the start, and not weeks later at the first change that needs it.
func tryWrites(tx *database.Tx) error {
	statements := []string{"update sync set bookmark = bookmark where false", "delete from cart_items where false"}
	for _, t := range []table{eventTable, orderTable, ticketTable} {
		statements = append(statements, t.withoutRows(t.upsert()))
	}
	statements = append(statements, cartItemTable.withoutRows(cartItemTable.insert()))

	_, err := tx.Exec(strings.Join(statements, ";\n"))
	return err
}
