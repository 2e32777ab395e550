package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
)

// errHeadOnly aborts a backup or an export once its headers are known, because the request's method is HEAD.
var errHeadOnly = errors.New("only the head was asked for")

// backups serves backups.
type backups struct{ cluster saver }

type saver interface {
	Backup(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error
	BackupState(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error
}

// snapshot serves GET /v1/snapshot, which streams a backup.
func (b *backups) snapshot(ctx context.Context, x *exchange) error {
	save, err := b.backupFor(x)
	if err != nil {
		return err
	}

	err = save(ctx, func(backup frontend.Backup) (io.Writer, error) {
		x.header.Set("Content-Type", "application/octet-stream")
		x.header.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="dems-%d.backup"`, backup.ID.Index))
		x.header.Set("Dems-Sequence", strconv.FormatUint(backup.ID.Index, 10))
		x.header.Set("Dems-Digest", backup.ID.Digest.String())
		x.header.Set("Dems-Votes", fmt.Sprintf("%d/%d", backup.Agreeing, backup.Asked))
		if x.request.Method == http.MethodHead {
			return nil, errHeadOnly
		}
		return stream{&x.response}, x.send()
	})
	if errors.Is(err, errHeadOnly) {
		return x.send()
	}
	return err
}

// backupFunc is the type of Cluster.Backup and Cluster.BackupState.
type backupFunc func(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error

// backupFor returns the function that takes the requested backup: with the history, unless the query has history=false.
func (b *backups) backupFor(x *exchange) (backupFunc, error) {
	if !x.query.Has("history") {
		return b.cluster.Backup, nil
	}

	text := x.query.Get("history")
	withHistory, err := strconv.ParseBool(strings.ToLower(input.Trim(text)))
	if err != nil {
		return nil, api.Malformed("history must be true or false, not %s.", api.Shown(text))
	}
	x.auditFields = []any{"history", withHistory}
	if withHistory {
		return b.cluster.Backup, nil
	}
	return b.cluster.BackupState, nil
}

// stream is an io.Writer that sends each write to the client immediately, without copying it into the response's
// buffer.
type stream struct{ response *response }

// Write implements io.Writer.
func (s stream) Write(data []byte) (int, error) {
	s.response.output = data
	err := s.response.sendAndThrottle()
	s.response.output = nil
	return len(data), err
}
