// Package imports previews and imports the spreadsheets that managers upload.
//
// It owns the limits of uploads, the reports, and the plan that ties an import to its preview. Package sheet reads
// the file, and package importer compares and sends it, as for demsctl import. The package never finds a route or
// identifies a caller, writes no temporary file, keeps nothing between requests, and starts no goroutine.
package imports
