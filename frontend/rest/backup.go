package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"dems/frontend"
)

// errHeadOnly ends a backup of which only the head was asked for.
var errHeadOnly = errors.New("only the head was asked for")

// snapshot streams a backup.
func (h *Handler) snapshot(ctx context.Context, x *exchange) error {
	err := h.cluster.Backup(ctx, func(backup frontend.Backup) (io.Writer, error) {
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

// stream sends what is written at once.
type stream struct{ response *response }

// Write implements io.Writer.
func (s stream) Write(data []byte) (int, error) {
	s.response.output = data
	err := s.response.send()
	s.response.output = nil
	return len(data), err
}
