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
	"dems/internal/signin"
)

const (
	requestIDHeader = "X-Request-Id"
	// maxRequestIDBytes is long enough for the IDs that load balancers and tracing systems generate, but too short for
	// a token, which must not reach the log.
	maxRequestIDBytes = 128
	// maxLoggedBytes is the length at which paths and names are truncated in the log. Otherwise, anonymous clients
	// could fill the disk with long URLs.
	maxLoggedBytes = 256
	// codeBytes is the length of a ticket's code without its hyphens.
	codeBytes = 26
	hidden    = "(hidden)"
)

// requestID returns the client's X-Request-Id. It generates a random ID if the header is missing, too long, or not
// printable ASCII.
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

// loggedPath returns the request's path for logging, truncated and without the query. It hides segments that look like
// a token, a ticket code, an email address or a name. No route takes those in its path, but clients sometimes send them
// there by mistake.
func (x *exchange) loggedPath() string {
	if x.route != nil && x.route.path == contactPath && !isID(x.variables["customerID"]) {
		return strings.Replace(contactPath, "{customerID}", hidden, 1)
	}

	path := x.request.URL.Path
	path = path[:min(len(path), 2*maxLoggedBytes)]
	for part := range strings.SplitSeq(path, "/") {
		if isSecret(part) || strings.Contains(part, "@") {
			path = strings.Replace(path, part, hidden, 1)
		}
	}
	return path[:min(len(path), maxLoggedBytes)]
}

func (x *exchange) loggedID() string { return forLog(x.id[0]) }

// forLog prepares text from the client for logging. It truncates text, and hides it if it seems to contain a secret.
func forLog(text string) string {
	text = text[:min(len(text), maxLoggedBytes)]
	if isSecret(text) {
		return hidden
	}
	return text
}

// isSecret reports whether text holds a token, the secret of a sign-in link, or something in the form of a ticket's code.
func isSecret(text string) bool {
	if len(text) < codeBytes {
		return false
	}
	if strings.Contains(text, signin.LinkPrefix) || strings.Contains(text, "sign-in%") { // the = may be escaped twice
		return true
	}
	const jsonObject = "eyJ" // the base64 encoding of `{"`, with which every JWT begins
	if _, token, found := strings.Cut(text, jsonObject); found && len(token) >= codeBytes {
		return true
	}

	// In a custom ID, check only the name after the colon, and only if it has an uppercase letter. Ticket codes are
	// printed in uppercase, whereas any ordinary name of 26 letters could be mistaken for a code in lowercase.
	if _, name, hasName := strings.Cut(text, ":"); hasName && isID(text) {
		if !strings.ContainsFunc(name, unicode.IsUpper) {
			return false
		}
		text = name
	}

	// A code may be typed in groups, and may be surrounded by other words. So try each run of consecutive words that
	// adds up to the length of a code.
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

// logRequest logs a finished request. With Config.AccessLog, it logs at Info even if the logger's level is higher.
// Otherwise, it logs only if Debug is enabled.
func (h *Handler) logRequest(x *exchange) {
	switch {
	case h.config.AccessLog:
		h.writeLine(x, slog.LevelInfo)
	case h.config.Logger.Enabled(context.Background(), slog.LevelDebug):
		h.writeLine(x, slog.LevelDebug)
	}
}

// writeLine writes the log line for x. It is separate from logRequest so that requests that aren't logged don't need
// its large stack frame.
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
	_ = h.config.Logger.Handler().Handle(context.Background(), record) // the handler counts the lines that it drops
}
