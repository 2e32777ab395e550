// Package ordering proposes entries to Raft while the node is the leader. To "order" an entry is to give it its place
// in the log. The package rejects entries whose time is too far in the future, or that need a higher feature level than
// the cluster has. It stamps batches with the time that the voters confirm and with a salt for ticket codes, and
// proposes a time entry when something is due, such as the expiry of a hold.
//
// It never checks who may propose (package gate does), never relays an entry to another node, and applies none. The
// caller runs Timekeeper.Run.
package ordering
