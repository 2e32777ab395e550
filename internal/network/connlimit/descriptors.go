package connlimit

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"math"
	"syscall"
)

// Descriptors returns how many files and sockets this process may have open.
func Descriptors() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}

// ErrorLog returns an http.Server.ErrorLog. A failure to accept connections is a warning: descriptors
// can still run out, on the whole machine or under a limit that was lowered since the start. Any client
// can cause the other errors, so they are for debugging.
func ErrorLog(logger *slog.Logger) *log.Logger { return log.New(errorLog{logger}, "", 0) }

type errorLog struct{ logger *slog.Logger }

func (e errorLog) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	if bytes.HasPrefix(line, []byte("http: Accept error")) { // net/http retries with pauses of up to a second
		level = slog.LevelWarn
	}

	e.logger.Log(context.Background(), level, string(bytes.TrimSpace(line)))
	return len(line), nil
}
