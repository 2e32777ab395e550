// Package api contains the code that single requests and the lines of batch streams have in common.
//
// It owns the HTTP status of each error code, the JSON of results, size limits, and the parsing of entity tags. A
// "detail" is the message in an error response, and a "refusal" is a rejection. The package contacts the cluster only
// through the Names that its callers pass in. It keeps no state between calls, except in the values that callers hold,
// and starts no goroutine.
package api
