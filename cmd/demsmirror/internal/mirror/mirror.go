package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/demsmirror/internal/database"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

const (
	// pageChanges is the number of changes in one transaction. Larger pages are faster, and need more memory.
	pageChanges = 5000
	// retryPause is the time between two attempts of a follower whose cluster or database is unavailable.
	retryPause = time.Second
)

// StopError means that the copy differs from the cluster, or cannot continue without becoming wrong. The copy is unchanged.
type StopError struct{ error }

func (e *StopError) Unwrap() error { return e.error }

func stopf(format string, arguments ...any) error {
	return &StopError{fmt.Errorf(format, arguments...)}
}

// Mirror copies one cluster into one database. It is not safe for concurrent use.
type Mirror struct {
	db       *database.DB
	source   source
	progress *progress

	// Copied is the number of changes that this Mirror has committed.
	Copied int
}

// New returns a mirror of the cluster in config. It calls note with lines for the user about its progress and about outages.
func New(db *database.DB, config client.Config, note func(string)) *Mirror {
	m := &Mirror{db: db, progress: &progress{note: note}}
	config.User = dems.UserID{} // without authentication, a user would limit what the feed shows
	config.Unattended = true
	config.Logger = m.progress.clientLogger()
	m.source.config = config
	db.Waiting = m.progress.waiting
	return m
}

// Close closes the connections to the cluster.
func (m *Mirror) Close() { m.source.close() }

// CatchUp copies the changes that the cluster has made so far. It creates the copy if there is none.
func (m *Mirror) CatchUp(ctx context.Context) error {
	if err := m.open(ctx); err != nil {
		return err
	}

	state, err := m.copyPages(ctx, false)
	isNew := state != nil && state.verifiedAt == ""
	switch {
	case isNew && errors.Is(err, errNoNumbers):
		return m.startFromExport(ctx, state, "its oldest bookings were made before tickets had numbers")
	case isNew && state.cluster == "" && dems.CodeOf(err) == dems.HistoryGone:
		return m.startFromExport(ctx, state, "its beginning is no longer kept")
	case isNew && err == nil:
		if _, err := m.verify(ctx); err != nil {
			return err
		}
		return m.db.Checkpoint(ctx)
	}
	return m.explainHistoryGone(ctx, state, err)
}

// Follow keeps the copy up to date until ctx is done. It outlasts outages, and fails only if a person has to act.
func (m *Mirror) Follow(ctx context.Context) error {
	wasRejected := false
	for {
		err := m.CatchUp(ctx)
		if err == nil {
			wasRejected = false
			m.progress.following()
			var state *syncState
			state, err = m.copyPages(ctx, true)
			err = m.explainHistoryGone(ctx, state, err)
		}

		failed, isOfDatabase := errors.AsType[*database.Error](err)
		isRejected := isOfDatabase && failed.Kind == database.Permanent
		switch {
		case ctx.Err() != nil:
			return nil
		case isRejected && !wasRejected:
			// During a failover, servers and poolers can report errors that look permanent. A real one will occur again.
		case isRejected, !isOfDatabase && !m.mayClear(ctx, err):
			return err
		default:
			m.progress.failed(err.Error())
		}
		wasRejected = isRejected
		wait.For(ctx, retryPause)
	}
}

// mayClear reports whether another attempt can succeed after err, which is not a *database.Error.
func (m *Mirror) mayClear(ctx context.Context, err error) bool {
	// After a failover, the database may lack the transactions that created the copy. CatchUp repeats them.
	if errors.Is(err, errNoCopy) || errors.Is(err, errUnfinished) {
		return true
	}

	if dems.CodeOf(err) == dems.Unauthenticated && m.source.api != nil {
		// The token may have been renewed while a request with the old one was waiting out an outage.
		var isRenewed bool
		if isRenewed, err = m.source.connect(ctx); err == nil {
			return isRenewed
		}
	}
	return cli.Passes(err)
}

// open checks the database and the cluster, and then creates the tables unless they exist. In this order, a mistake in the
// command leaves nothing behind.
func (m *Mirror) open(ctx context.Context) error {
	if _, err := inspect(ctx, m.db); err != nil && !errors.Is(err, errNoCopy) {
		return err
	}
	if _, err := m.refreshToken(ctx); err != nil {
		return err
	}

	if err := m.db.Prepare(ctx); err != nil {
		return err
	}
	return m.db.Write(ctx, func(tx *database.Tx) error {
		if err := createTables(tx, m.db.Name()); err != nil {
			return err
		}
		return tryWrites(tx)
	})
}

// refreshToken switches to the current token, and reports whether that is a new one.
func (m *Mirror) refreshToken(ctx context.Context) (isNew bool, err error) {
	isNew, err = m.source.connect(ctx)
	if _, isWrongRole := errors.AsType[*StopError](err); err == nil || isWrongRole || m.source.api == nil {
		return isNew, err
	}

	// The file may be half written. The previous token serves until it expires or is revoked.
	m.progress.repeatedly("continuing with the previous token, because the new one cannot be used: " + err.Error())
	return false, nil
}

// write calls work with the write lock and the current state, and commits the state as work has left it.
func (m *Mirror) write(ctx context.Context, work func(*database.Tx, *syncState) error) error {
	return m.db.Write(ctx, func(tx *database.Tx) error {
		state, err := readState(tx, m.db.Name())
		if err != nil {
			return err
		}
		if err := work(tx, state); err != nil {
			return err
		}
		return state.save(tx)
	})
}

// errRestart means that reading has to begin again at the stored bookmark.
var errRestart = errors.New("the bookmark or the token has changed")

// errUnfinished means that a copy that was being followed is back in its first run.
var errUnfinished = errors.New("the database has lost the end of the copy's first run, as it can in a failover")

// copyPages commits pages of changes until there are no more, or with follow until it fails. It also returns the last state
// that it has seen committed, if any.
func (m *Mirror) copyPages(ctx context.Context, follow bool) (*syncState, error) {
	state, err := inspect(ctx, m.db)
	if err != nil {
		return nil, err
	}

	for {
		if follow && state.verifiedAt == "" {
			return state, errUnfinished
		}

		cause := m.copyPagesAfter(ctx, state, follow)
		isGone := dems.CodeOf(cause) == dems.HistoryGone
		if !isGone && !errors.Is(cause, errRestart) {
			return state, cause
		}

		// A bookmark that is gone does no harm if another mirror has moved on from it.
		stored, err := inspect(ctx, m.db)
		switch {
		case err != nil:
			return nil, err
		case isGone && stored.bookmark == state.bookmark:
			return state, cause
		}
		state = stored
	}
}

// copyPagesAfter is copyPages for one sequence of pages. It updates state with each page that it commits.
func (m *Mirror) copyPagesAfter(ctx context.Context, state *syncState, follow bool) error {
	query := state.query()
	query.Follow = follow

	for page, err := range m.source.api.ChangePages(ctx, query) {
		if err != nil {
			return err
		}
		if err := m.commitPage(ctx, state, page); err != nil {
			return err
		}
		m.Copied += len(page.Changes)
		if !page.More {
			if err := m.db.Checkpoint(ctx); err != nil {
				return err
			}
		}
		m.progress.copied(m.Copied, state.lastChangeAt, page.More)

		if isNew, err := m.refreshToken(ctx); isNew || err != nil {
			return cmp.Or(err, errRestart)
		}
	}
	return nil
}

// query selects the changes that the copy lacks.
func (s *syncState) query() client.ChangesQuery {
	return client.ChangesQuery{Cluster: string(s.cluster), Bookmark: string(s.bookmark), Limit: pageChanges}
}

// commitPage applies page, which follows the bookmark in state, and then updates state.
func (m *Mirror) commitPage(ctx context.Context, state *syncState, page *client.ChangePage) error {
	zones, err := m.zonesFor(ctx, page.Changes)
	if err != nil {
		return err
	}

	var next *syncState
	err = m.write(ctx, func(tx *database.Tx, stored *syncState) error {
		// Another mirror may have been faster, or a failover may have lost the last commits.
		if stored.cluster != state.cluster || stored.bookmark != state.bookmark {
			return errRestart
		}

		next = stored
		next.cluster, next.bookmark = text(page.Cluster), text(cmp.Or(page.Bookmark, page.Position.String()))
		if !page.More {
			next.syncedAt = instantOf(time.Now())
		}
		return next.apply(tx, page.Changes, zones)
	})
	if err == nil {
		*state = *next
	}
	return err
}

func (m *Mirror) zonesFor(ctx context.Context, changes []dems.Change) (zones, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	return m.source.zones(ctx)
}

// apply applies changes to the tables, and notes their times. The caller moves the bookmark.
func (s *syncState) apply(tx *database.Tx, changes []dems.Change, zones zones) error {
	if len(changes) > 0 {
		s.completeSince = cmp.Or(s.completeSince, instantOf(changes[0].Time))
		s.lastChangeAt = instantOf(changes[len(changes)-1].Time)
	}
	return applyChanges(tx, changes, zones)
}
