// Package admin carries out the commands of operators: changes of the cluster, transfers of leadership,
// replacements, revocations and faults.
//
// It owns the search for the leader that takes them, and the rule of when each may be repeated. It never checks
// a token, and keeps no state. Its goroutines have ended when a call returns.
package admin
