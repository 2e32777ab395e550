package database

import (
	"context"
	"database/sql"
	"iter"
)

// sqliteSession is a transaction in a SQLite file.
type sqliteSession struct {
	ctx      context.Context
	file     *sqliteFile
	tx       *sql.Tx
	prepared map[string]*sql.Stmt // database/sql closes them with tx
}

func (f *sqliteFile) begin(ctx context.Context, options *sql.TxOptions) (session, error) {
	tx, err := f.pool.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	return &sqliteSession{ctx: ctx, file: f, tx: tx, prepared: map[string]*sql.Stmt{}}, nil
}

func (s *sqliteSession) exec(statement string, arguments []any) (sql.Result, error) {
	return s.tx.ExecContext(s.ctx, statement, arguments...)
}

func (s *sqliteSession) query(query string, arguments []any, columns func([]*sql.ColumnType), each func(Row) error) error {
	rows, err := s.tx.QueryContext(s.ctx, query, arguments...)
	if err != nil {
		return err
	}
	return readRows(rows, columns, each)
}

func (s *sqliteSession) repeat(statement string, arguments iter.Seq[[]any], each func(Row) error) error {
	if s.prepared[statement] == nil {
		prepared, err := s.tx.PrepareContext(s.ctx, statement)
		if err != nil {
			return err
		}
		s.prepared[statement] = prepared
	}

	for values := range arguments {
		if err := s.runPrepared(s.prepared[statement], values, each); err != nil {
			return err
		}
	}
	return nil
}

func (s *sqliteSession) runPrepared(prepared *sql.Stmt, values []any, each func(Row) error) error {
	if each == nil {
		_, err := prepared.ExecContext(s.ctx, values...)
		return err
	}

	rows, err := prepared.QueryContext(s.ctx, values...)
	if err != nil {
		return err
	}
	return readRows(rows, nil, each)
}

func (s *sqliteSession) expectLongStatements() {}

func (s *sqliteSession) finish() error {
	switch {
	case s.file.hasChangedUnlocked():
		return errChangedUnlocked
	case s.file.readOnly: // a user's query may have ended the transaction already
		return nil
	}
	return s.tx.Commit()
}

func (s *sqliteSession) close() { _ = s.tx.Rollback() } // it fails after a commit
