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

// checkMediaType returns an error unless header describes uncompressed application/json in a Unicode encoding. wide
// reports whether the charset is UTF-16, in which case the body must begin with a byte order mark.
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
	case "utf16", "utf16le", "utf16be":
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

// idempotencyKey converts value, from the Idempotency-Key header, to the key that is sent to the nodes. A value that is
// already a valid key is used unchanged, even if it has quotes, because a result may already be stored under it.
//
// The IETF draft defines the key as a quoted string, which may contain spaces. Nodes reject spaces, so such a key is
// replaced by its hash. Escaping it instead could make it too long, or equal to another of the client's keys. A retry
// can reach a front end of any version, so this mapping must never change.
func idempotencyKey(value string) string {
	if dems.ValidKey(value) {
		return value
	}

	content, quoted := unquote(value)
	if !quoted || len(content) > dems.MaxKeyBytes {
		return value // invalid; Catalogue.Parse rejects it after its other checks
	}

	sum := sha256.Sum256([]byte(content))
	return "quoted:" + hex.EncodeToString(sum[:])
}

// unquote parses value as a string in a structured header field: printable ASCII in quotes, with a backslash before
// each quote and backslash.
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
