package api

import (
	"bytes"
	"io"
	"net/http"
)

// IsClientBeforeLevel6 reports whether request comes from a Go client of version 0.3.0 to 0.5.0. Such a client must not
// receive the field capacityFollows: demsctl 0.3.0 to 0.5.0 would copy it into an export, and then reject it on import.
//
// Despite the name, the result is false for versions 0.1.0 and 0.2.0, which IsClientBeforeLevel3 detects.
func IsClientBeforeLevel6(request *http.Request) bool {
	agent := request.UserAgent()
	return IsLevel3Client(request) || agent == "dems-client/0.4.0" || agent == "dems-client/0.5.0"
}

// BlankCapacityFollows returns a copy of text, which is JSON, with each field capacityFollows overwritten by spaces.
// Deleting the field would change the length of an export, which has already been sent in a header.
func BlankCapacityFollows(text []byte) []byte {
	member := []byte(`,"capacityFollows":true`)
	return bytes.ReplaceAll(text, member, bytes.Repeat([]byte{' '}, len(member)))
}

// CapacityFollowsBlanker is a writer that applies BlankCapacityFollows. Each write must consist of complete lines.
type CapacityFollowsBlanker struct{ To io.Writer }

func (s CapacityFollowsBlanker) Write(lines []byte) (int, error) {
	return s.To.Write(BlankCapacityFollows(lines))
}
