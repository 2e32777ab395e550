// Package release tests what this version promises to the users of earlier ones. It takes their source, pages and binaries
// from the git history, so a new release needs only its row in test/internal/release.
//
// Programs that follow the user docs of the last release keep working. Those docs are the README, the pages under docs
// except docs/internals, and go doc -all dems/client. The files promised_*_test.go run their examples, and look for
// every Go name, command, flag, metric, route, field and error code that they list. Everything else may change.
//
// Stored data of every release opens whole. The files stored_*_test.go open the data in test/frozen, and
// TestSameStateMachine checks that old log entries keep their results.
//
// The other files run servers of two versions together. A rolling upgrade from the last release and the downgrade fail
// no request. A combination that is not supported stops, names the upgrade step, and changes no data.
package release
