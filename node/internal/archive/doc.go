// Package archive keeps what applied entries leave beside the state: the records of level 1, the sealed segments, the
// city logs that are rendered from both, and the logs of reads. It serves them to peers, copies them into backups,
// and deletes the data of an earlier incarnation once that is not needed.
//
// It owns those files, through packages citylog, history and render. It never changes the state and never proposes
// an entry. Start starts the goroutines that write; the caller runs Former.Expire.
package archive
