// Package mirror keeps a SQL copy of a cluster's events, orders and tickets. It reads the change feed and exports through the
// public client, never writes to the cluster, and starts no goroutine.
//
// Each page of changes commits in one transaction with its bookmark, and nothing about the rows is remembered between
// transactions. A crash therefore loses nothing, and several mirrors can write to one database.
//
//	mirror.go   the loop: read a page, commit it, and decide what a failure means
//	source.go   the cluster, and the check of the token
//	schema.go   the tables
//	rules.go    what each change does to the rows
//	batch.go    loading and saving the rows that some changes need
//	export.go   an export in temporary tables, for verify.go to compare and resync.go to merge
package mirror
