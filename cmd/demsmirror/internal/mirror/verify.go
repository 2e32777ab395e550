package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/demsmirror/internal/database"
)

// Counts says how many rows were compared. Rows that have ended are not in an export, so they are not among them.
type Counts struct{ Events, Orders, Tickets int64 }

// Verify brings an existing copy up to date, and compares it with an export. If they differ, it returns a *StopError.
func (m *Mirror) Verify(ctx context.Context) (Counts, error) {
	if err := Check(ctx, m.db); err != nil {
		return Counts{}, err
	}

	// Catching up first keeps the transaction with the write lock short.
	if err := m.CatchUp(ctx); err != nil {
		return Counts{}, err
	}
	return m.verify(ctx)
}

// verify holds the write lock from before the export until after the comparison, so no other mirror can pass the export's
// position in the meantime.
func (m *Mirror) verify(ctx context.Context) (counts Counts, err error) {
	m.progress.note("comparing the copy with an export")
	copied := 0
	err = m.write(ctx, func(tx *database.Tx, state *syncState) error {
		return m.withExport(ctx, tx, func(exported *client.Exported) (err error) {
			if copied, err = m.catchUpTo(ctx, tx, state, exported); err != nil {
				return err
			}
			counts, err = compare(tx)
			state.verifiedAt = instantOf(time.Now())
			return err
		})
	})
	if err == nil {
		m.Copied += copied
	}
	return counts, err
}

// catchUpTo applies the changes up to the position of exported and no further, and returns their number. It reads at least one
// page, so that the cluster checks the copy's bookmark.
func (m *Mirror) catchUpTo(ctx context.Context, tx *database.Tx, state *syncState, exported *client.Exported) (copied int, _ error) {
	for page, err := range m.source.api.ChangePages(ctx, state.query()) {
		if err != nil {
			return 0, m.explainHistoryGone(ctx, state, err)
		}
		if page.Cluster != exported.Cluster {
			return 0, stopf("the export and the changes come from different clusters. Check the endpoints")
		}

		changes := slices.DeleteFunc(page.Changes, func(c dems.Change) bool { return c.ID.Compare(exported.Position) > 0 })
		zones, err := m.zonesFor(ctx, changes)
		if err != nil {
			return 0, err
		}
		if err := state.apply(tx, changes, zones); err != nil {
			return 0, err
		}
		copied += len(changes)

		if page.Position.Compare(exported.Position) >= 0 {
			state.moveTo(exported)
			return copied, nil
		}
	}
	return 0, stopf("the change feed ends before the export's position %s. Check the endpoints", exported.Position)
}

// moveTo notes that the copy has the data of exported.
func (s *syncState) moveTo(exported *client.Exported) {
	s.cluster = text(exported.Cluster)
	s.bookmark = text(cmp.Or(exported.Bookmark, exported.Position.String()))
}

// comparison describes how to compare one kind of row with the export.
type comparison struct {
	noun     string
	exported string   // the temporary table
	current  string   // selects the rows of the copy that have not ended, with the columns of exported
	key      []string // the columns that identify a row in messages; they are never null
	others   []string
}

var (
	eventComparison = comparison{
		noun: "event", exported: "exported_events", current: "select * from events where ended_at is null",
		key: exportedEvents.columns[:2], others: exportedEvents.columns[2:],
	}
	orderComparison = comparison{
		noun: "order", exported: "exported_orders", current: "select * from orders where ended_at is null",
		key: []string{"customer_id", "order_id"}, others: []string{"state", "expires_at"},
	}
	ticketComparison = comparison{
		noun: "ticket", exported: "exported_tickets",
		// A ticket whose event or order has ended must differ from the export, even if the ID is in use again.
		current: `select number, event_type, event_id, t.customer_id, category, place, ticket_type, checked_in_at,
				case when order_ref is not null then coalesce(order_id, '') end as order_id
			from tickets t
			left join events e on e.id = event_ref and e.ended_at is null
			left join orders o on o.id = order_ref and o.ended_at is null and o.customer_id = t.customer_id
			where t.ended_at is null`,
		key: exportedTickets.columns[:1], others: exportedTickets.columns[1:],
	}
	cartItemComparison = comparison{
		noun: "cart item", exported: "exported_cart_items",
		current: `select customer_id, order_id, event_type, event_id, category, seats, expires_at
			from orders o join cart_items on order_ref = o.id join events e on e.id = event_ref
			where o.ended_at is null`,
		key: exportedCartItems.columns[:4], others: exportedCartItems.columns[4:],
	}
)

// shownDifferences is the number of differences that an error lists for each comparison and direction.
const shownDifferences = 10

// compare compares the copy with the export in the temporary tables.
func compare(tx *database.Tx) (counts Counts, _ error) {
	if err := tx.ExpectFullScans(); err != nil {
		return counts, err
	}

	var all []string
	for _, step := range []struct {
		*comparison
		count *int64
	}{
		{&eventComparison, &counts.Events}, {&orderComparison, &counts.Orders}, {&ticketComparison, &counts.Tickets},
		{&cartItemComparison, new(int64)},
	} {
		count, differences, err := step.run(tx)
		if err != nil {
			return counts, err
		}
		*step.count = count
		all = append(all, differences...)
	}

	if len(all) > 0 {
		return counts, stopf("the copy differs from the cluster. If somebody has edited the copy, undo that or make a new copy in a "+
			"new database. The first differences are:\n  %s", strings.Join(all, "\n  "))
	}
	return counts, nil
}

// run returns the number of exported rows, and the first differences.
func (c *comparison) run(tx *database.Tx) (exported int64, differences []string, err error) {
	current := "(" + c.current + ")"
	if exported, err = tx.Count("select count(*) from " + c.exported); err != nil {
		return 0, nil, err
	}
	copied, err := tx.Count("select count(*) from " + current + " as a")
	if err != nil {
		return 0, nil, err
	}

	// No two exported rows are equal. So if each is in the copy and the numbers match, the copy has no others.
	differences, err = c.unmatched(tx, c.exported, current, c.others, "is missing from the copy, or has other values there")
	if err != nil || len(differences) == 0 && copied == exported {
		return exported, nil, err
	}

	surplus, err := c.unmatched(tx, current, c.exported, nil, "is in the copy, but not in the cluster")
	differences = append(differences, surplus...)
	if copied != exported {
		differences = append(differences, fmt.Sprintf("the number of %ss is %d in the copy, and %d in the cluster", c.noun, copied, exported))
	}
	return exported, differences, err
}

// unmatched describes the first rows of from for which in has no row with the same key, and the same values in columns.
func (c *comparison) unmatched(tx *database.Tx, from, in string, columns []string, problem string) (found []string, _ error) {
	var conditions []string
	for _, column := range c.key {
		conditions = append(conditions, "a."+column+" = b."+column)
	}
	for _, column := range columns {
		conditions = append(conditions, "a."+column+" is not distinct from b."+column)
	}

	query := fmt.Sprintf("select %s from %s as a where not exists (select 1 from %s as b where %s) order by 1 limit %d",
		strings.Join(c.key, " || '/' || "), from, in, strings.Join(conditions, " and "), shownDifferences)
	err := tx.Query(query, nil, func(row database.Row) error {
		var key text
		err := row.Scan(&key)
		found = append(found, fmt.Sprintf("%s %s %s", c.noun, key, problem))
		return err
	})
	return found, err
}
