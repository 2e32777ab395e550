package api

import (
	"bytes"
	"io"
	"net/http"
)

// IsClientBeforeLevel6 reports whether a request is from the Go client of a version from 0.3.0 to 0.5.0. The demsctl of
// those would copy the member capacityFollows into an export, and then refuse to import that.
func IsClientBeforeLevel6(request *http.Request) bool {
	agent := request.UserAgent()
	return IsLevel3Client(request) || agent == "dems-client/0.4.0" || agent == "dems-client/0.5.0"
}

// BlankCapacityFollows returns JSON with spaces in place of each member capacityFollows. So an export keeps its announced length.
func BlankCapacityFollows(text []byte) []byte {
	member := []byte(`,"capacityFollows":true`)
	return bytes.ReplaceAll(text, member, bytes.Repeat([]byte{' '}, len(member)))
}

// CapacityFollowsBlanker applies BlankCapacityFollows to the whole lines of an export.
type CapacityFollowsBlanker struct{ To io.Writer }

func (s CapacityFollowsBlanker) Write(lines []byte) (int, error) {
	return s.To.Write(BlankCapacityFollows(lines))
}
