// Package cli has what the commands of demsctl share: the global flags, the client, arguments,
// output and exit statuses. It has no command of its own.
package cli
