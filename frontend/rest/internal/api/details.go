package api

import (
	"strconv"

	"dems"
)

// maxShownBytes is how many bytes of a client's input an error message quotes.
const maxShownBytes = 64

// Malformed returns an error with the code MalformedRequest and a formatted message.
func Malformed(format string, arguments ...any) error {
	return dems.Errorf(dems.MalformedRequest, format, arguments...)
}

// Shown truncates and quotes text from a client, for use in an error message.
func Shown(text string) string {
	if len(text) > maxShownBytes {
		text = text[:maxShownBytes] + "…"
	}
	return strconv.Quote(text)
}
