package mirror

import (
	"context"
	_ "embed"
	"errors"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/demsmirror/internal/database"
	"dems/internal/stored/bookmark"
)

// merge makes the copy equal to the export in the temporary tables, and deletes no row of an event, order or ticket.
//
//go:embed merge.sql
var merge string

// trimmedError means that the changes which follow the bookmark in state have been trimmed from the history.
type trimmedError struct{ state *syncState }

func (trimmedError) Error() string {
	return dems.HistoryGone.String() + ": the cluster's history has been trimmed past the copy's bookmark, so some changes are no " +
		"longer available. To keep the copy's rows and continue with a gap, run demsmirror --resync once"
}

// errOtherHistory explains why a copy cannot continue after a restore or a rollback.
var errOtherHistory = stopf("%s: the cluster was restored from a backup or rolled back, or it is another cluster. It may reuse "+
	"ticket numbers, so this copy cannot continue. The copy has not been changed: keep it to find the sales that were lost, and make a "+
	"new copy in a new database", dems.HistoryGone)

// explainHistoryGone returns err, unless it is HistoryGone for the bookmark in state. That code has two causes, which need
// different advice.
func (m *Mirror) explainHistoryGone(ctx context.Context, state *syncState, err error) error {
	if dems.CodeOf(err) != dems.HistoryGone {
		return err
	}
	if err := m.checkTrimmed(ctx, state); err != nil {
		return err
	}
	return &StopError{trimmedError{state}}
}

// checkTrimmed returns errOtherHistory unless the copy's bookmark is older than every change that the cluster keeps.
func (m *Mirror) checkTrimmed(ctx context.Context, state *syncState) error {
	copied, _, _ := bookmark.Parse(string(state.bookmark)) // the client has checked it

	for page, err := range m.source.api.ChangePages(ctx, client.ChangesQuery{Cluster: string(state.cluster), Limit: 1}) {
		switch {
		case errors.Is(err, client.ErrClusterChanged):
			return errOtherHistory
		case err != nil:
			return err
		case copied.Compare(page.Position) < 0: // that of the oldest change, or the end of the history if none is kept
			return nil
		default:
			return errOtherHistory
		}
	}
	return errOtherHistory
}

// startFromExport fills a new copy, whose last committed state is seen, from an export. reason says what is wrong with the history.
func (m *Mirror) startFromExport(ctx context.Context, seen *syncState, reason string) error {
	m.progress.note("the cluster's history cannot be replayed, because " + reason + ". Starting from an export instead, " +
		"so the copy will not know when existing tickets were sold")

	err := m.mergeExport(ctx, seen, nil)
	if err != nil && !errors.Is(err, errRestart) {
		return err
	}
	return m.CatchUp(ctx)
}

// Resync continues a copy from an export, if the changes that it lacks have been trimmed from the history.
func (m *Mirror) Resync(ctx context.Context) error {
	if err := Check(ctx, m.db); err != nil {
		return err
	}

	err := m.CatchUp(ctx)
	trimmed, isTrimmed := errors.AsType[trimmedError](err)
	switch {
	case err == nil:
		return stopf("the cluster still has every change that the copy needs, so there is nothing to resync. Run demsmirror without --resync")
	case !isTrimmed:
		return err
	}

	// If no change has been copied since an earlier export, the gap begins with that export.
	seen := trimmed.state
	started := max(seen.lastChangeAt, seen.completeSince)
	m.progress.note("continuing from an export, so the copy will not know what happened during the gap")

	err = m.mergeExport(ctx, seen, func(tx *database.Tx, now instant) error {
		if err := checkSameTickets(tx); err != nil {
			return err
		}
		_, err := tx.Exec("insert into gaps (started_at, ended_at, bookmark) values ($1, $2, $3)", started, now, seen.bookmark)
		return err
	})
	if errors.Is(err, errRestart) { // another mirror has just done it
		return nil
	}
	return err
}

// checkSameTickets returns errOtherHistory if the export contradicts the copy. A cluster that was rolled back and then trimmed
// passes checkTrimmed. But in one history, a ticket never becomes valid again, and never gets another customer.
func checkSameTickets(tx *database.Tx) error {
	contradictions, err := tx.Count(`select count(*) from exported_tickets x join tickets t on t.number = x.number
		where t.ended_at is not null or t.customer_id is distinct from x.customer_id`)
	if err == nil && contradictions > 0 {
		return errOtherHistory
	}
	return err
}

// mergeExport makes the copy equal to an export in one transaction. It returns errRestart if the copy is no longer at seen.
// before, which may be nil, is called once the export has been loaded.
func (m *Mirror) mergeExport(ctx context.Context, seen *syncState, before func(tx *database.Tx, now instant) error) error {
	return m.write(ctx, func(tx *database.Tx, state *syncState) error {
		if state.bookmark != seen.bookmark {
			return errRestart
		}

		return m.withExport(ctx, tx, func(exported *client.Exported) error {
			if state.cluster != "" && state.cluster != text(exported.Cluster) {
				return errOtherHistory
			}
			if err := tx.ExpectFullScans(); err != nil {
				return err
			}

			now := instantOf(time.Now())
			if before != nil {
				if err := before(tx, now); err != nil {
					return err
				}
			}

			// A script of several statements cannot have parameters. now has only digits and punctuation.
			if _, err := tx.Exec(strings.ReplaceAll(merge, "{now}", "'"+string(now)+"'")); err != nil {
				return err
			}
			state.moveTo(exported)
			state.syncedAt = now
			state.completeSince = now
			state.verifiedAt = now

			_, err := compare(tx)
			return err
		})
	})
}
