// Package imports previews and imports the spreadsheets that managers upload. It also turns the tables that they download
// into workbooks, within the same limits.
//
// It owns the limits on uploads, the reports, and the token that ties an import to its preview. Package sheet reads the
// file, and package importer compares it with the cluster and sends the changes, as for demsctl import.
//
// "Plan" has three meanings here. An importer.Plan is the list of changes that a file would make. In the API, the field
// and parameter "plan" hold the token. A HallPlan is a seating plan.
//
// The package never does routing or identifies a caller, writes no temporary files, and keeps no data between requests.
// While a file is being processed, one goroutine watches the memory use. Accounts are looked up by several
// goroutines, for which the request waits.
package imports
