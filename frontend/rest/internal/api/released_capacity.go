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

// AllStated returns JSON with spaces in place of each member capacityFollows. So an export keeps its announced length.
func AllStated(text []byte) []byte {
	member := []byte(`,"capacityFollows":true`)
	return bytes.ReplaceAll(text, member, bytes.Repeat([]byte{' '}, len(member)))
}

// StatedLines applies AllStated to the whole lines of an export.
type StatedLines struct{ To io.Writer }

func (s StatedLines) Write(lines []byte) (int, error) { return s.To.Write(AllStated(lines)) }
