package rest

import (
	"crypto/sha256"
	"encoding/hex"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"dems"
	"dems/frontend/rest/internal/api"
)

// checkMediaType refuses a body that is not uncompressed application/json in an encoding of Unicode.
// It reports whether the header names UTF-16 or UTF-32, which are read only after a byte order mark.
func checkMediaType(header http.Header) (wide bool, err error) {
	if len(header["Content-Encoding"]) > 0 {
		return false, dems.Errorf(dems.UnsupportedMediaType, "Send the body uncompressed, without Content-Encoding.")
	}

	values := header["Content-Type"]
	if len(values) != 1 {
		return false, &dems.Error{Code: dems.UnsupportedMediaType}
	}
	mediaType, parameters, err := mime.ParseMediaType(values[0])
	if err != nil || mediaType != jsonType {
		return false, &dems.Error{Code: dems.UnsupportedMediaType}
	}

	charset := parameters["charset"]
	delete(parameters, "charset")
	if len(parameters) > 0 {
		return false, dems.Errorf(dems.UnsupportedMediaType, "Send the body as application/json, with no parameter other "+
			"than charset.")
	}
	if charset == "" || strings.EqualFold(charset, "utf-8") {
		return false, nil
	}

	switch withoutSeparators.Replace(strings.ToLower(charset)) {
	case "utf8", "utf8sig", "ascii", "usascii":
		return false, nil
	case "utf16", "utf16le", "utf16be", "utf32", "utf32le", "utf32be":
		return true, nil
	}
	return false, dems.Errorf(dems.UnsupportedMediaType, "The charset %s is not supported. Send UTF-8.", api.Shown(charset))
}

var withoutSeparators = strings.NewReplacer("-", "", "_", "")

// headerText returns the value of a header in UTF-8. Browsers and many libraries send Latin-1.
func headerText(value string) string {
	if utf8.ValidString(value) {
		return value
	}

	characters := make([]rune, len(value))
	for i := range len(value) {
		characters[i] = rune(value[i])
	}
	return string(characters)
}

// idempotencyKey returns the key that a header's value stands for. A valid key stands for itself,
// even with quotes, because its result may be stored already.
//
// The IETF draft has the key as a quoted string, which may hold spaces. Nodes refuse those, so such a
// key becomes its hash. An escaped form could be too long, or equal another key of the client. All
// front ends must agree on the mapping, so it must never change.
func idempotencyKey(value string) string {
	if dems.ValidKey(value) {
		return value
	}

	content, quoted := unquote(value)
	if !quoted || len(content) > dems.MaxKeyBytes {
		return value // Cities.Parse refuses it in its turn
	}

	sum := sha256.Sum256([]byte(content))
	return "quoted:" + hex.EncodeToString(sum[:])
}

// unquote reads a string of a structured header field: printable ASCII in quotes, with a backslash
// before each quote and backslash.
func unquote(value string) (content string, ok bool) {
	inner, opened := strings.CutPrefix(value, `"`)
	inner, closed := strings.CutSuffix(inner, `"`)
	if !opened || !closed {
		return "", false
	}

	var read []byte
	escaped := false
	for _, c := range []byte(inner) {
		special := c == '"' || c == '\\'
		switch {
		case c == '\\' && !escaped:
			escaped = true
		case c < ' ' || c > '~' || special != escaped:
			return "", false
		default:
			read = append(read, c)
			escaped = false
		}
	}
	return string(read), !escaped
}
