package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/stored/durable"
)

const (
	// maxBroken is the number of incomplete or damaged downloads after which SaveBackup gives up.
	maxBroken = 3
	// saveBuffer is how many bytes of a backup are read or written at once.
	saveBuffer = 1 << 20
)

// SaveOptions configures SaveBackup.
type SaveOptions struct {
	// Overwrite allows an existing file to be replaced. The file is replaced only once the new backup is complete.
	Overwrite bool
	// Progress, if not nil, is called periodically with the number of bytes received. It runs on the caller's
	// goroutine.
	Progress func(bytes int64)
	// NoHistory omits the sealed segments of the history and the city log records from feature level 1.
	NoHistory bool
}

// BackupView describes a backup. All of the backup's digests have been verified, unless Newer is set.
type BackupView struct {
	ID       cluster.BackupID
	Cities   dems.Cities
	Records  []uint64 // the number of records ever written to each city's log, in the order of Cities
	Bytes    int64
	Agreeing int // how many of the Asked nodes confirmed the backup's state; 0 if read from a file
	Asked    int
	Endpoint string // the front end that sent the backup; "" if read from a file
	Level    cluster.Level
	// History reports how much of the history the backup contains. Part of it is missing if the caller set NoHistory,
	// or if no node could supply that part.
	History backup.Coverage
	// Newer reports that the backup's feature level or format is newer than this client supports. Its checksum shows
	// that it is complete, but its state and history were not verified, and only a newer version can restore it.
	// Records and History are empty. If the format is newer, Level is 0 and Cities may be empty.
	Newer bool
}

// SaveBackup saves a backup of the cluster's state and history to the file at path. The backup includes everything that
// was acknowledged before the call. It requires the auditor or operator role.
//
// The file appears only once the backup is complete, matches the digest that a majority of the nodes confirmed, and has
// been written to disk. If the call fails or ctx is done before then, no file is left behind. A backup that is newer
// than this client is saved too: see BackupView.Newer.
//
// Saving needs about a tenth as much memory as the cluster's state. If a front end sends no data for Config.Timeout,
// the call tries the next one, and fails after the last. Errors from front ends are of type *Error, whereas errors
// from the file are not.
func (c *Client) SaveBackup(ctx context.Context, path string, options SaveOptions) (*BackupView, error) {
	if err := checkFree(path, options.Overwrite); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return nil, notWritten(err)
	}
	s := &saving{client: c, file: file, options: options}
	view, err := s.run(ctx)
	if closing := file.Close(); err == nil && closing != nil {
		err = notWritten(closing)
	}
	if err == nil {
		err = publish(file.Name(), path, options.Overwrite)
	}
	if err != nil {
		_ = os.Remove(file.Name()) // the first error says more
		return nil, err
	}
	return view, nil
}

// MeasureBackup downloads and checks a backup with its history, like SaveBackup, and returns its description. It
// discards the data, so it needs no disk space.
func (c *Client) MeasureBackup(ctx context.Context) (*BackupView, error) {
	return (&saving{client: c}).run(ctx)
}

// VerifyBackup checks the backup file at path, verifies that a cluster can be restored from it, and returns its
// description.
func VerifyBackup(path string) (*BackupView, error) { return inspectFile(path, backup.Inspect) }

// CheckBackup runs the same checks as SaveBackup on the backup file at path, and returns its description. It needs
// little memory.
func CheckBackup(path string) (*BackupView, error) { return inspectFile(path, backup.InspectAny) }

// CheckBackupFrom is like CheckBackup, but reads the backup from content.
func CheckBackupFrom(content io.Reader) (*BackupView, error) {
	contents, err := backup.InspectAny(content)
	if err != nil {
		return nil, err
	}
	return viewOf(&contents), nil
}

// ReadBackupID returns the ID in the header of the backup in content. It doesn't check the rest of the backup.
func ReadBackupID(content io.Reader) (cluster.BackupID, error) {
	r, err := backup.NewReader(content)
	if err != nil {
		return cluster.BackupID{}, err
	}
	return r.Head().ID, nil
}

func inspectFile(path string, inspect func(io.Reader) (backup.Contents, error)) (*BackupView, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() // only read
	contents, err := inspect(bufio.NewReaderSize(file, saveBuffer))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return viewOf(&contents), nil
}

func viewOf(contents *backup.Contents) *BackupView {
	head := &contents.Head
	view := &BackupView{
		ID: head.ID, Cities: head.Cities, Bytes: contents.Bytes, Level: contents.Level, History: contents.Coverage,
		Newer: contents.Newer,
	}
	if view.Newer {
		return view
	}

	for _, log := range head.Logs {
		newest := contents.History.Open.City(log.City)
		view.Records = append(view.Records, max(log.Records, newest.First+newest.Records))
	}
	return view
}

// checkFree returns an error unless a backup can be saved at path. An existing file requires overwrite.
func checkFree(path string, overwrite bool) error {
	if path == "" {
		return errors.New("the backup's file name is empty: specify a file")
	}
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return notWritten(err)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file: choose another name for the backup", path)
	case !overwrite:
		return fmt.Errorf("%s: %w: choose another name, or allow it to be overwritten", path, fs.ErrExist)
	}
	return nil
}

// publish renames the temporary file of a complete backup to its final name.
func publish(from, to string, overwrite bool) error {
	if err := checkFree(to, overwrite); err != nil { // a file may have been created there during the download
		return err
	}
	if err := durable.Rename(from, to); err != nil {
		return notWritten(err)
	}
	return nil
}

func notWritten(err error) error { return fmt.Errorf("the backup cannot be written: %w", err) }

// saving is the state of one call of SaveBackup or MeasureBackup.
type saving struct {
	client  *Client
	file    *os.File // nil if the data is discarded
	options SaveOptions
	request *request
	to      *bufio.Writer
	bytes   int64 // received in the current attempt
	broken  int   // the number of incomplete or damaged downloads
	view    *BackupView
	err     error // an error from writing the file, which a retry would not fix
}

// run asks front ends until one has sent a whole backup.
func (s *saving) run(ctx context.Context) (*BackupView, error) {
	path := "/v1/snapshot"
	if s.options.NoHistory {
		path += "?history=false"
	}
	// The request is slow, because the nodes check their whole state before they send the first byte.
	s.request = &request{method: http.MethodGet, path: path, accept: streamType, take: s.take, slow: true}
	err := s.client.doStream(ctx, s.request)
	if s.err == nil && err == nil && s.file != nil {
		s.err = s.file.Sync()
	}
	if s.err != nil {
		return nil, notWritten(s.err)
	}
	if failed, ok := errors.AsType[*Error](err); ok && failed.Status == 0 && time.Until(s.request.giveUpAt) <= 0 {
		failed.Detail = fmt.Sprintf("No backup data arrived for %v. Check the cluster status, or increase the timeout.",
			s.client.config.Timeout)
	}
	return s.view, err
}

// take writes the backup of one front end into the file.
func (s *saving) take(endpoint string, answer *http.Response) *failure {
	err := s.copy(answer)
	if err == nil {
		s.view.Endpoint = endpoint
		return nil
	}
	failed := &failure{again: later, err: &Error{
		Code: dems.Unavailable, Err: fmt.Errorf("%s: %w", endpoint, err),
		Detail: "The backup arrived damaged or incomplete, so nothing was saved. Check the cluster status, then try again.",
	}}
	s.broken++
	if s.broken >= maxBroken || s.err != nil {
		failed.again = never
	}
	return failed
}

// rewind drops what an earlier attempt has written.
func (s *saving) rewind() error {
	s.bytes = 0
	if s.file == nil {
		s.to = bufio.NewWriter(io.Discard)
		return nil
	}

	s.to = bufio.NewWriterSize(s.file, saveBuffer)
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return s.file.Truncate(0)
}

// copy writes a backup into the file while it checks it.
func (s *saving) copy(answer *http.Response) error {
	s.err = s.rewind()
	if s.err != nil {
		return s.err
	}
	contents, err := backup.InspectAny(io.TeeReader(answer.Body, s))
	if err != nil {
		return err
	}

	s.err = s.to.Flush()
	if s.err != nil {
		return s.err
	}
	promised := cluster.BackupID{Index: headerNumber(answer.Header, "Dems-Sequence")}
	promised.Digest, _ = cluster.ParseDigest(answer.Header.Get("Dems-Digest"))
	if contents.Newer && contents.Head.Cities == nil { // the format is too new for this client to read the backup's ID
		contents.Head.ID = promised
	}
	if contents.Head.ID != promised {
		return fmt.Errorf("the nodes have confirmed %s, but the backup is %s", promised, contents.Head.ID)
	}
	s.view = viewOf(&contents)
	voted := newReply(new(request), &response{header: answer.Header})
	s.view.Agreeing, s.view.Asked = voted.Agreeing, voted.Asked
	return nil
}

// Write writes received data to the file. It extends the time for retries, so that a long download that breaks is
// tried again.
func (s *saving) Write(data []byte) (count int, err error) {
	s.request.giveUpAt = time.Now().Add(s.client.config.Timeout)
	s.bytes += int64(len(data))
	if s.options.Progress != nil {
		s.options.Progress(s.bytes)
	}
	count, s.err = s.to.Write(data)
	return count, s.err
}
