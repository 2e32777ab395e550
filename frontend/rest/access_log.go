package rest

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"dems"
)

const (
	requestIDHeader = "X-Request-Id"
	// maxRequestIDBytes has room for the IDs of balancers and of tracing, and none for a token.
	maxRequestIDBytes = 128
	// maxLoggedBytes is how much of a path or a name a line has: nobody without a token fills the disk.
	maxLoggedBytes = 256
	// codeBytes is the length of a ticket's code without its hyphens.
	codeBytes = 26
	hidden    = "(hidden)"
)

// requestID returns the ID that the client has given its request, or a new one if that is missing or not fit for a log.
func requestID(header http.Header) string {
	if given := header[requestIDHeader]; len(given) > 0 {
		isOdd := func(r rune) bool { return r < ' ' || r > '~' }
		if id := given[0]; id != "" && len(id) <= maxRequestIDBytes && !strings.ContainsFunc(id, isOdd) {
			return id
		}
	}

	var random [12]byte
	binary.BigEndian.PutUint64(random[:], rand.Uint64())
	binary.BigEndian.PutUint32(random[8:], rand.Uint32())
	var text [2 * len(random)]byte
	hex.Encode(text[:], random[:])
	return string(text[:])
}

// loggedPath returns the path for a log. No route takes a token or a ticket's code there, but people try. Nor does a log
// get the query.
func (x *exchange) loggedPath() string {
	path := x.request.URL.Path
	path = path[:min(len(path), 2*maxLoggedBytes)]
	for part := range strings.SplitSeq(path, "/") {
		if isSecret(part) {
			path = strings.Replace(path, part, hidden, 1)
		}
	}
	return path[:min(len(path), maxLoggedBytes)]
}

func (x *exchange) loggedID() string { return forLog(x.id[0]) }

// forLog returns a text that the client has chosen, unless it is a secret.
func forLog(text string) string {
	if text = text[:min(len(text), maxLoggedBytes)]; isSecret(text) {
		return hidden
	}
	return text
}

// isSecret reports whether text holds a token, or something in the form of a ticket's code.
func isSecret(text string) bool {
	if len(text) < codeBytes {
		return false
	}
	const jsonObject = "eyJ" // in base64, as every token begins
	if _, token, found := strings.Cut(text, jsonObject); found && len(token) >= codeBytes {
		return true
	}

	if _, name, hasName := strings.Cut(text, ":"); hasName && isID(text) {
		if !strings.ContainsFunc(name, unicode.IsUpper) {
			return false // any name of 26 letters could pass for a code in lower case
		}
		text = name
	}

	// A code may be typed in groups, and stand beside other words.
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for first := range words {
		joined := ""
		for next := first; next < len(words) && len(joined) < codeBytes; next++ {
			joined += words[next]
		}
		if len(joined) == codeBytes {
			if _, isCode := dems.ParseTicketCode(joined); isCode {
				return true
			}
		}
	}
	return false
}

// isID reports whether text is the ID of a user or an event.
func isID(text string) bool {
	_, isUser := dems.ParseUserID(text)
	_, isEvent := dems.ParseEventID(text)
	return isUser || isEvent
}

// logRequest writes the line of a finished request: with Config.AccessLog whatever the level, and otherwise for debugging.
func (h *Handler) logRequest(x *exchange) {
	switch {
	case h.config.AccessLog:
		h.writeLine(x, slog.LevelInfo)
	case h.config.Logger.Enabled(context.Background(), slog.LevelDebug):
		h.writeLine(x, slog.LevelDebug)
	}
}

// writeLine is apart from logRequest, so that only a request with a line needs its large stack frame.
func (h *Handler) writeLine(x *exchange, level slog.Level) {
	var sequence uint64 // 0 if the request has not reached the cluster's log
	if given := x.header["Dems-Sequence"]; given != nil {
		sequence, _ = strconv.ParseUint(given[0], 10, 64)
	}

	record := slog.NewRecord(time.Now(), level, "request", 0)
	record.AddAttrs(
		slog.String("id", x.loggedID()), slog.String("remote", x.request.RemoteAddr), slog.String("by", forLog(x.by)),
		slog.String("method", forLog(x.request.Method)), slog.String("path", x.loggedPath()),
		slog.Int("status", x.status), slog.String("code", x.code.String()), slog.Uint64("sequence", sequence),
		slog.Int64("bytes", x.sent), slog.Duration("duration", h.config.Now().Sub(x.start)),
	)
	_ = h.config.Logger.Handler().Handle(context.Background(), record) // the log counts the lines that it drops
}
