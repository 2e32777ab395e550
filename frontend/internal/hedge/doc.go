// Package hedge keeps a read from waiting for a node that it may not need.
//
// A front end can't tell a node that will respond in a moment from one that never will. Waiting for it may be in vain,
// but so may starting over without it. So the read does both: it leaves its request open, sends another, and uses the
// first result.
//
//   - Retry (retry.go) does so for reads on which a majority has to agree.
//   - Fetch (fetch.go) does so for data that any one node can provide.
//
// The package never decides whether a result is right. Retry waits for its goroutines. Those of Fetch belong to a
// work.Group.
package hedge
