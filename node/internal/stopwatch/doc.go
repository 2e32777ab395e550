// Package stopwatch lets a follower judge its leader by what that leader gets done. It is the request timer of PBFT.
//
//  1. The follower gives the leader a task that a correct leader would carry out (tasks.go): a front end's write, its
//     own verdict, a request for the commit index, or the expiry of a hold.
//  2. It times the task until it has seen the result itself (timer.go). The leader's responses prove nothing.
//  3. If one task is overdue, or several were late, it complains, and asks the other voters whether they do, too
//     (complaints.go).
//  4. If a majority of all voters complains, package election replaces the leader.
//  5. If the next leader does the task promptly, the deposed one may have proved faulty (outcome.go).
//
// The package owns the timers, this node's complaint, and its memory of deposed leaders. Package quorum has the rules.
// It never checks whether a write is valid, never convicts a node, and stores nothing.
//
// The caller runs Judge.Run, which starts one goroutine to watch for expiries, two for each timer, and one for each
// question to a peer. Run waits for all of them.
package stopwatch
