// Package archive manages the files that a node derives from applied entries, other than the state itself:
//
//   - The level-1 records. At feature level 1 there is no history: the lines of the city logs are themselves replicated
//     data, which the state counts and hashes. When the level is raised ("the raise"), these files are frozen and moved
//     into the history.
//   - The sealed segments of the history, from level 2 on.
//   - The city logs, which from level 2 on are rendered from those two sources.
//   - The logs of reads.
//
// It serves the records and segments to peers, and copies them into backups. It also deletes the data of an earlier
// incarnation once that is no longer needed.
//
// It owns those files, through the packages citylog, history and render. It never changes the state and never proposes
// an entry. Start starts the goroutines that write the files, and the caller runs Former.Expire.
package archive
