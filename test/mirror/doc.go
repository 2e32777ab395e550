// Package mirror tests demsmirror as a real process, with real clusters and both databases: crashes, full disks, restores,
// rollbacks, failovers, silent connections, and the data of every release. It needs root, PostgreSQL's server and
// PgBouncer. The rules and the error messages are tested in cmd/demsmirror.
package mirror
