package database

import (
	"fmt"
	"time"
)

// Transactions take two advisory locks. These exist before the tables do, block no reader, and end with the transaction.
//
//   - The write lock has the key lockKey. One transaction has it at a time.
//   - The marker has the keys lockKey and postgresServer.marker, and blocks nobody. It lets another connection find the
//     transaction in pg_locks. A process ID would not do, because a pooler passes the process on to other clients.

// lockKey is "dems" in ASCII. Released versions use it, too.
const lockKey = "1684368755"

// abandonedAfter is how long a transaction may wait for its client. After that, the client or its connection counts as gone.
// A client that has nothing to send keeps its transaction alive with heartbeats.
const abandonedAfter = 30 * time.Second

// ownLimits replaces the time limits of the user's role. Like all settings here, they last only for the transaction, so a
// pooler does not pass them on to other clients.
var ownLimits = fmt.Sprintf(`
	set local statement_timeout = 0;
	set local lock_timeout = 0;
	set local idle_in_transaction_session_timeout = %d;`, abandonedAfter.Milliseconds())

// takeWriteLock fails with lockNotAvailable if it has waited a while in vain.
const takeWriteLock = `
	set local lock_timeout = '3s';
	select pg_advisory_xact_lock(` + lockKey + `);
	set local lock_timeout = 0;`

func (p *postgresServer) takeMarker() string {
	return fmt.Sprintf("select pg_advisory_xact_lock_shared(%s, %d);", lockKey, p.marker)
}

// fromMarked lists the transactions in this database that have a marker, which is in the column objid.
const fromMarked = ` from pg_locks join pg_stat_activity using (pid)
	where locktype = 'advisory' and classid = ` + lockKey + ` and objsubid = 2 and datname = current_database()`

// endAbandonedWriter ends the transaction that has the write lock, if nobody will ever finish it. s has failed to get the lock.
//
// An engine runs one transaction at a time, so another one with its marker is left over from a lost connection. One with
// another marker is abandoned if its heartbeats have stopped. The server's own time limit misses a transaction whose
// connection went silent in the middle of a statement. A transaction without a marker is never ended, because its client
// sends no heartbeats.
func (s *postgresSession) endAbandonedWriter() {
	statement := "rollback; select pg_terminate_backend(pid)" + fromMarked + fmt.Sprintf(`
		and pid in (select pid from pg_locks where locktype = 'advisory' and classid = 0 and objid = %s and objsubid = 1 and granted)
		and (objid = %d or wait_event_type = 'Client' and state_change < now() - interval '%d ms')`,
		lockKey, s.server.marker, abandonedAfter.Milliseconds())

	_ = s.finishWith(statement) // without the right to end it, the caller keeps waiting, and says so
}
