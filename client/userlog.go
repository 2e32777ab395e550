package client

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems"
)

// maxLoggedBytes is the size of the largest response that a user log records. For a larger one, it records the size.
const maxLoggedBytes = 64 << 10

// The statuses of a user log record.
const (
	statusSent       = "sent"        // if no later record has the same id, no response ever arrived
	statusCompleted  = "completed"   // done
	statusFailed     = "failed"      // rejected, or definitely not applied; the response says why
	statusUnknown    = "unknown"     // a response arrived, but the outcome is unknown
	statusNoResponse = "no response" // the error code says whether it may have been applied
)

// UserLog records each user's requests and responses in a directory, with one text file per user, such as TORM2345.log.
// Each operation adds two JSON lines with the same id. The first is written before the request is sent, and has the
// status "sent". The second contains the outcome, and is missing if the client was killed in between.
//
// Lines are always appended whole, so any number of clients can share a directory. Ticket codes are never logged. A
// UserLog is safe for concurrent use.
type UserLog struct {
	folder string
	now    func() time.Time
}

// notRecorded returns the error for an operation that could not be recorded, and so was not sent.
func notRecorded(path string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return fmt.Errorf("cannot write the user log %s: %w; choose a writable directory", path, err)
}

// OpenUserLog returns a UserLog that writes to the given directory. If the directory doesn't exist, it is created with
// access for its owner only.
func OpenUserLog(folder string) (*UserLog, error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, notRecorded(folder, err)
	}
	return &UserLog{folder: folder, now: time.Now}, nil
}

// DefaultLogFolder returns the default directory for user logs. It is $DEMS_LOG_DIR if that is set, otherwise
// $XDG_STATE_HOME/dems/logs, and otherwise ~/.local/state/dems/logs. The variables are read with getenv, which is
// usually os.Getenv.
func DefaultLogFolder(getenv func(string) string) (string, error) {
	if folder := getenv("DEMS_LOG_DIR"); folder != "" {
		return folder, nil
	}
	// A relative path in XDG_STATE_HOME is to be ignored, says the XDG base directory
	// specification.
	if state := getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "dems", "logs"), nil
	}
	home := getenv("HOME")
	if home == "" {
		return "", errors.New("there is no directory for user logs: none of DEMS_LOG_DIR, XDG_STATE_HOME and HOME is set")
	}
	return filepath.Join(home, ".local", "state", "dems", "logs"), nil
}

// Path returns the path of a user's log file, such as TORM2345.log, or TORC-48213.log for the custom ID TORC:48213.
// Some file systems are case-insensitive or forbid certain characters, so the name in a custom ID is escaped. An
// uppercase letter such as A becomes _a, a colon becomes _1, a vertical bar becomes _2, and an underscore becomes __.
func (l *UserLog) Path(user dems.UserID) string {
	return filepath.Join(l.folder, fileName(user)+".log")
}

func fileName(user dems.UserID) string {
	if !user.IsOwn() {
		return user.String()
	}

	name := append([]byte(user.City.String()), byte(user.Role), '-')
	for _, b := range []byte(user.Name) {
		switch {
		case 'A' <= b && b <= 'Z':
			name = append(name, '_', b-'A'+'a')
		case b == ':':
			name = append(name, "_1"...)
		case b == '|':
			name = append(name, "_2"...)
		case b == '_':
			name = append(name, "__"...)
		default:
			name = append(name, b)
		}
	}
	return string(name)
}

// logRecord is one line of a user log.
type logRecord struct {
	Time     string `json:"time"` // RFC 3339, UTC
	ID       string `json:"id"`   // the idempotency key, or a random ID for a read
	Op       string `json:"op"`
	By       string `json:"by"`
	Status   string `json:"status"`
	Sequence uint64 `json:"sequence,omitzero"`
	Replayed bool   `json:"replayed,omitzero"`

	parameters members
	Response   any `json:"-"`
}

// encode adds the record to line: its fields, the parameters, the response and a line feed.
func (r *logRecord) encode(line *bytes.Buffer) error {
	encoder := json.NewEncoder(line)
	encoder.SetEscapeHTML(false)

	if err := encoder.Encode(r); err != nil {
		return err
	}
	line.Truncate(line.Len() - len("}\n"))
	line.Write(r.parameters)

	line.WriteString(`,"response":`)
	if err := encoder.Encode(r.Response); err != nil {
		return err
	}
	line.Truncate(line.Len() - len("\n"))
	line.WriteString("}\n")
	return nil
}

// logEntry is an operation that was recorded as sent. A nil logEntry records nothing.
type logEntry struct {
	log    *UserLog
	file   *os.File
	record logRecord
}

// begin records user's operation op, with the parameters in of, before it is sent. The caller must then call end.
func (l *UserLog) begin(user dems.UserID, op, id string, of members) (*logEntry, error) {
	if l == nil || user == (dems.UserID{}) {
		return nil, nil
	}
	if !user.Valid() { // the ID becomes a file name, and an invalid one could point outside the directory
		return nil, refusal(dems.InvalidUserID)
	}

	path := l.Path(user)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return nil, notRecorded(path, err)
	}
	entry := &logEntry{log: l, file: file, record: logRecord{
		ID: id, Op: op, By: user.String(), Status: statusSent, parameters: of, Response: "none yet",
	}}
	if err := entry.write(); err != nil {
		file.Close()
		return nil, err
	}
	return entry, nil
}

// end records the result of the operation, or how it failed.
func (e *logEntry) end(reply *Reply, failed *Error) error {
	if e == nil {
		return nil
	}
	defer e.file.Close()
	r := &e.record
	if failed != nil {
		r.Status, r.Sequence = failedStatus(failed), failed.Sequence
		r.Response = map[string]string{"code": failed.CodeName(), "detail": failed.Detail}
		return e.write()
	}

	r.Status = statusCompleted
	r.Sequence = reply.Sequence
	r.Replayed = reply.Replayed
	if len(reply.Body) > maxLoggedBytes {
		r.Response = fmt.Sprintf("%d bytes, too many for this log", len(reply.Body))
	} else {
		r.Response = json.RawMessage(withoutCodes(reply.Body))
	}
	return e.write()
}

// withoutCodes returns the JSON in answer without its ticket codes, which anyone who reads the log could use for
// admission. It removes a field named code only if its value is a string, because a category can have that name too.
func withoutCodes(answer []byte) []byte {
	var kept bytes.Buffer
	decoder, encoder := jsontext.NewDecoder(bytes.NewBuffer(answer)), jsontext.NewEncoder(&kept)

	for {
		token, err := decoder.ReadToken()
		if err != nil {
			return kept.Bytes()
		}
		token = token.Clone()

		within, read := decoder.StackIndex(decoder.StackDepth())
		isName := token.Kind() == '"' && within == '{' && read%2 == 1
		if isName && token.String() == "code" && decoder.PeekKind() == '"' {
			_ = decoder.SkipValue() // the response has already been decoded successfully
		} else {
			_ = encoder.WriteToken(token)
		}
	}
}

func failedStatus(failed *Error) string {
	switch {
	case failed.Status == 0:
		return statusNoResponse
	case failed.Code == dems.Indeterminate || failed.Code == dems.NoMajority || failed.Code == dems.Internal:
		return statusUnknown
	}
	return statusFailed
}

// write appends the record as one line, with one write, so that lines of several clients do not
// mix.
func (e *logEntry) write() error {
	e.record.Time = e.log.now().UTC().Format("2006-01-02T15:04:05.000Z07:00")
	var line bytes.Buffer
	if e.endsInside() {
		line.WriteByte('\n')
	}
	if err := e.record.encode(&line); err != nil {
		return notRecorded(e.file.Name(), err)
	}
	if _, err := e.file.Write(line.Bytes()); err != nil {
		return notRecorded(e.file.Name(), err)
	}
	return nil
}

// endsInside reports whether the file ends in the middle of a line, because a full disk or a power failure cut the last
// write short. A line that another client is writing briefly looks the same, so it checks several times.
func (e *logEntry) endsInside() bool {
	for range 10 {
		if !e.lacksLineFeed() {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}

func (e *logEntry) lacksLineFeed() bool {
	size, err := e.file.Seek(0, io.SeekEnd)
	if err != nil || size == 0 {
		return false // a pipe, for example, has no end
	}
	last := [1]byte{}
	_, err = e.file.ReadAt(last[:], size-1)
	return err == nil && last[0] != '\n'
}
