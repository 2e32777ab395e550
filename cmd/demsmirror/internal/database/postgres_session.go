package database

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// sessionState says what close has to do with the connection.
type sessionState int

const (
	sessionOpen     sessionState = iota // roll the transaction back, and reuse the connection
	sessionFinished                     // reuse it
	sessionFailed                       // discard it
)

// postgresSession is a transaction in PostgreSQL. A goroutine watches its connection until close; see postgres_watch.go.
type postgresSession struct {
	server *postgresServer
	writes bool
	state  sessionState

	ctx     context.Context
	abandon context.CancelCauseFunc // interrupts the current statement, and makes later ones fail
	watcher sync.WaitGroup

	// steps increases when the session begins to wait for the server, and when it stops. So it is odd while it waits.
	steps             atomic.Uint64
	hasLongStatements atomic.Bool

	mu   sync.Mutex
	conn *sql.Conn
}

func (p *postgresServer) newSession(ctx context.Context, conn *sql.Conn, writes bool) *postgresSession {
	s := &postgresSession{server: p, conn: conn, writes: writes}
	s.ctx, s.abandon = context.WithCancelCause(ctx)
	s.watcher.Go(s.watch)
	return s
}

// exchange calls talk, which uses the connection, while the watcher limits the wait for the server.
func (s *postgresSession) exchange(talk func(*sql.Conn) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.steps.Add(1)
	err := talk(s.conn)
	s.steps.Add(1)
	if err == nil {
		return nil
	}

	s.state = sessionFailed
	if cause := context.Cause(s.ctx); cause != nil {
		return cause
	}
	return s.markIfLostLocked(err)
}

// markIfLostLocked returns err as a lostError if the connection has closed. The driver reports that in many ways, but it
// always closes a connection that it can no longer use.
func (s *postgresSession) markIfLostLocked(err error) error {
	isOpen := false
	_ = s.conn.Raw(func(conn any) error { // it fails if database/sql has closed the connection already
		isOpen = !conn.(*stdlib.Conn).Conn().IsClosed()
		return nil
	})
	if isOpen {
		return err
	}
	return lostError{err}
}

// pausing returns a function that calls each, and tells the watcher that the session is not waiting for the server meanwhile.
// A user's query can be held up by the program that reads its output.
func (s *postgresSession) pausing(each func(Row) error) func(Row) error {
	return func(row Row) error {
		s.steps.Add(1)
		defer s.steps.Add(1)
		return each(row)
	}
}

func (s *postgresSession) exec(statement string, arguments []any) (result sql.Result, err error) {
	err = s.exchange(func(conn *sql.Conn) (err error) {
		result, err = conn.ExecContext(s.ctx, statement, arguments...)
		return err
	})
	return result, err
}

func (s *postgresSession) query(query string, arguments []any, columns func([]*sql.ColumnType), each func(Row) error) error {
	return s.exchange(func(conn *sql.Conn) error {
		rows, err := conn.QueryContext(s.ctx, query, arguments...)
		if err != nil {
			return err
		}
		return readRows(rows, columns, s.pausing(each))
	})
}

// repeat uses the connection's unnamed statement, which the server parses once, and forgets at the next statement.
// database/sql would prepare a named one. That outlives the transaction, so behind a pooler its name would soon be taken.
func (s *postgresSession) repeat(statement string, arguments iter.Seq[[]any], each func(Row) error) error {
	return s.exchange(func(pooled *sql.Conn) error {
		return pooled.Raw(func(raw any) error {
			conn := raw.(*stdlib.Conn).Conn()
			description, err := conn.PgConn().Prepare(s.ctx, "", statement, nil)
			if err != nil {
				return err
			}

			var encoded pgx.ExtendedQueryBuilder
			for values := range arguments {
				s.steps.Add(2) // the server has responded, and the next wait begins
				if err := encoded.Build(conn.TypeMap(), description, values); err != nil {
					return err
				}

				result := conn.PgConn().ExecPrepared(s.ctx, "", encoded.ParamValues, encoded.ParamFormats, encoded.ResultFormats)
				if err := readResult(pgx.RowsFromResultReader(conn.TypeMap(), result), each); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func readResult(rows pgx.Rows, each func(Row) error) error {
	defer rows.Close()
	for rows.Next() {
		if err := each(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (s *postgresSession) expectLongStatements() { s.hasLongStatements.Store(true) }

func (s *postgresSession) finish() error {
	if !s.writes {
		return nil
	}
	return s.finishWith("commit")
}

func (s *postgresSession) finishWith(statement string) error {
	_, err := s.exec(statement, nil)
	if err == nil {
		s.state = sessionFinished
	}
	return err
}

var errClosed = errors.New("the transaction has ended")

func (s *postgresSession) close() {
	if s.state == sessionOpen {
		_ = s.finishWith("rollback") // if it fails, closing the connection has the same effect
	}
	s.abandon(errClosed)
	s.watcher.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()

	// After a failure, the connection may lead to a server that has become a standby. It is closed without a rollback, so
	// that a pooler closes its own connection to that server, too.
	if s.state == sessionFailed {
		_ = s.conn.Raw(func(any) error { return driver.ErrBadConn }) // this error makes database/sql discard the connection
	}
	_ = s.conn.Close() // it fails only if the connection has been discarded
}
