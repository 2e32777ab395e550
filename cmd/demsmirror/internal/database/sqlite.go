package database

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"modernc.org/sqlite"
	codes "modernc.org/sqlite/lib"
)

var sqliteDialect = dialect{
	types:      strings.NewReplacer("{id}", "integer", "{instant}", "text", "{day}", "text"),
	listTables: `select name from sqlite_schema where type in ('table', 'view') and name not like 'sqlite\_%' escape '\'`,
	parameter:  func(int) string { return "?" },
	bulkRows:   64,
}

// sqliteFile is the engine for a SQLite file.
type sqliteFile struct {
	path     string
	readOnly bool
	pool     *sql.DB
	opened   fs.FileInfo // the file that was first locked; nil until then
	unlocked fs.FileInfo // the file as it was opened, if it is read without locks; otherwise nil
}

func openSQLite(path string, readOnly bool) (engine, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	// The mode keeps SQLite from creating the file, which prepare does with the right permissions.
	options := url.Values{
		"mode":    {"rw"},
		"_txlock": {"immediate"},
		"_pragma": {"busy_timeout(3000)", "synchronous(full)", "cache_size(-16384)", "journal_size_limit(67108864)"},
	}
	f := &sqliteFile{path: path, readOnly: readOnly}
	if readOnly {
		options.Set("mode", "ro")
		options.Add("_pragma", "query_only(1)")
		if f.unlocked, err = mustReadUnlocked(path); err != nil {
			return nil, err
		}
	}
	if f.unlocked != nil {
		options.Set("immutable", "1")
	}

	// Exports and large transactions need temporary files, and the container image has none of SQLite's usual directories.
	usual, own := []string{os.Getenv("SQLITE_TMPDIR"), os.Getenv("TMPDIR"), "/var/tmp", "/tmp"}, filepath.Dir(absolute)
	if !slices.ContainsFunc(usual, isWritable) && isWritable(own) {
		options.Add("_pragma", "temp_store_directory('"+strings.ReplaceAll(own, "'", "''")+"')")
	}

	f.pool, err = sql.Open("sqlite", (&url.URL{Scheme: "file", Path: absolute, RawQuery: options.Encode()}).String())
	return f, err
}

func (f *sqliteFile) name() string      { return f.path }
func (f *sqliteFile) dialect() *dialect { return &sqliteDialect }
func (f *sqliteFile) close() error      { return f.pool.Close() }

func (f *sqliteFile) exists() (bool, error) {
	info, err := os.Stat(f.path)
	switch {
	case f.opened != nil && (err != nil || !os.SameFile(f.opened, info)):
		// SQLite would continue to write into a file that has been deleted, where nobody can read the changes.
		return false, errors.New("the file was deleted, moved or replaced while it was in use; start demsmirror again")
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case info.IsDir():
		return false, errors.New("it is a directory; pass the path of a file, such as sales.db")
	}
	return true, nil
}

func (f *sqliteFile) prepare(ctx context.Context) error {
	// The copy has customer IDs, so it is private. SQLite gives its other files the same permissions. An existing file is not
	// opened here, because closing it would release the locks that SQLite holds on it in this process.
	file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = file.Close()
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("there is no directory %q; create it, or pass a full path", filepath.Dir(f.path))
	case err != nil && !errors.Is(err, fs.ErrExist):
		return err
	}

	// With a write-ahead log, a long query does not hold up the mirror. Changing the mode fails without waiting if another
	// mirror is just doing the same.
	for {
		_, err = f.pool.ExecContext(ctx, "pragma journal_mode = wal")
		if primaryCode(err) != codes.SQLITE_BUSY {
			return err
		}
	}
}

func (f *sqliteFile) lock(ctx context.Context) (_ session, err error) {
	if f.opened == nil {
		f.opened, err = os.Stat(f.path)
	} else {
		_, err = f.exists()
	}
	if err != nil {
		return nil, err
	}

	begun, err := f.begin(ctx, nil)
	if primaryCode(err) == codes.SQLITE_BUSY {
		return nil, errLocked
	}
	return begun, err
}

func (f *sqliteFile) read(ctx context.Context) (session, error) {
	return f.begin(ctx, &sql.TxOptions{ReadOnly: true})
}

func (f *sqliteFile) checkpoint(ctx context.Context) error {
	_, err := f.pool.ExecContext(ctx, "pragma wal_checkpoint(passive)")
	return err
}

func (f *sqliteFile) explain(err error) *Error {
	if f.hasChangedUnlocked() { // the file may have looked damaged
		return &Error{Kind: Unavailable, Err: errChangedUnlocked}
	}

	explained := &Error{Err: err}
	switch primaryCode(err) {
	case codes.SQLITE_FULL, codes.SQLITE_IOERR: // SQLite reports some failures on a full disk as I/O errors
		explained.Kind = NoSpace
		explained.Advice = "check whether the disk or the directory for temporary files is full. Nothing has been lost"
	case codes.SQLITE_BUSY, codes.SQLITE_PROTOCOL: // both mean that another program holds a lock
		explained.Kind = Unavailable
	case codes.SQLITE_NOTADB:
		explained.Advice = "it is not a copy made by demsmirror, and has not been changed. Pass the path of a new file"
	case codes.SQLITE_CORRUPT:
		explained.Advice = "the file is damaged. Restore it from your backup, or make a new copy in another file"
	case codes.SQLITE_CANTOPEN, codes.SQLITE_PERM:
		explained.Advice = cmp.Or(f.accessAdvice(),
			"check that you have permission to use the file and its directory, and that any attached file exists")
	case codes.SQLITE_READONLY:
		explained.Advice = f.accessAdvice()
		if f.readOnly {
			explained.Advice = cmp.Or(explained.Advice, "--query cannot write, and can attach a copy only from a directory that you can write to")
		}
	case codes.SQLITE_ERROR, codes.SQLITE_CONSTRAINT:
		if !f.readOnly {
			explained.Advice = undoChanges
		}
	}
	return explained
}

// primaryCode returns the result code of a SQLite error without its details, and 0 for other errors.
func primaryCode(err error) int {
	if failed, ok := errors.AsType[*sqlite.Error](err); ok {
		return failed.Code() & 0xff
	}
	return 0
}
