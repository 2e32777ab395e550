package api

import (
	"strconv"

	"dems"
)

// maxShownBytes is how much of a client's text a detail repeats, in bytes.
const maxShownBytes = 64

// Malformed returns a MalformedRequest with a detail.
func Malformed(format string, arguments ...any) error {
	return dems.Errorf(dems.MalformedRequest, format, arguments...)
}

// Shown quotes text of a client for a detail.
func Shown(text string) string {
	if len(text) > maxShownBytes {
		text = text[:maxShownBytes] + "…"
	}
	return strconv.Quote(text)
}
