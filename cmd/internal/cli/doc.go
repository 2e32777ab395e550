// Package cli has what the commands of demsctl share: the global flags, the client, arguments, output and exit statuses.
// demsmirror uses it too, so that it finds the cluster and reports failures in the same way. It has no command of its own.
package cli
