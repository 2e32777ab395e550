package database

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// A connection can go silent without closing, and a proxy on the way still answers TCP's keep-alive probes. A time limit
// for statements cannot detect that, because comparing a large copy takes minutes. So when a response is overdue, the
// watcher asks the server on a second connection what the transaction is doing.

const (
	// watchInterval is the time between two looks at a session, and the time limit of each question to the server.
	watchInterval = 5 * time.Second
	// maxStalled is the number of consecutive looks that must find a transaction stalled. After one more interval without
	// a response, its connection counts as silent. That is 15 to 20 seconds after the statement was sent.
	maxStalled = 2
	// maxUnknown is like maxStalled, for a long statement about which the server cannot be asked.
	maxUnknown = int(time.Hour / watchInterval)
)

var errSilent = errors.New("the server has stopped responding, so the connection has timed out")

// activity is what a transaction is doing on the server, while its client waits for a response.
type activity string

const (
	working activity = "working"
	blocked activity = "blocked" // it waits for another transaction's lock
	stalled activity = "stalled" // it waits for its client, or the server cannot be reached
	missing activity = "missing" // the server has no such transaction
	unknown activity = "unknown" // the server responds, but has no free connection, or does not say
)

// watch abandons the session if its connection goes silent, and sends heartbeats while the session is idle. It counts looks
// instead of measuring time, so it does not blame the server after this process has been suspended.
func (s *postgresSession) watch() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()

	var previous uint64
	var stalledLooks, unknownLooks int
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}

		steps := s.steps.Load()
		switch isWaiting := steps%2 == 1; {
		case steps != previous:
			previous = steps
			stalledLooks, unknownLooks = 0, 0
		case !isWaiting:
			s.sendHeartbeat()
		case stalledLooks == maxStalled || unknownLooks == maxUnknown:
			s.abandon(errSilent)
		default:
			switch s.currentActivity() {
			case working, blocked:
				stalledLooks, unknownLooks = 0, 0
			case unknown:
				unknownLooks++
			default:
				stalledLooks++
			}
		}
	}
}

// currentActivity asks what the session's transaction is doing, and tells the user why the session waits.
func (s *postgresSession) currentActivity() activity {
	found, isLong := s.server.askActivity(s.ctx), s.hasLongStatements.Load()
	switch {
	case found == blocked:
		s.server.waiting("waiting for another program to release its lock on the copy's tables")
	case found == working && !isLong:
		s.server.waiting("waiting for the database server, which is slow to finish a statement")
	case found == unknown && !isLong:
		// A short statement is cheap to repeat, and giving up frees this connection's place in a pooler.
		return stalled
	case found == missing && s.server.readOnly && isLong:
		// A user's query may run on one of several standbys that share an address.
		return unknown
	}
	return found
}

// askActivity asks the server, on a new connection, what the transaction with p's marker is doing.
func (p *postgresServer) askActivity(ctx context.Context) activity {
	ctx, cancel := context.WithTimeout(ctx, watchInterval)
	defer cancel()

	// A pooler that has no free connection accepts the login, and then keeps the first statement waiting.
	config, hasLoggedIn := p.config.Config.Copy(), false
	validate := config.ValidateConnect
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		hasLoggedIn = true
		if validate == nil {
			return nil
		}
		return validate(ctx, conn)
	}

	p.preferWorkingHost(config)
	conn, err := pgconn.ConnectConfig(ctx, config)
	switch {
	case err != nil && (hasLoggedIn || sqlState(err) != ""):
		return unknown
	case err != nil:
		return stalled
	}
	defer conn.Close(ctx)

	const query = `select case
		when state is null then 'unknown'
		when wait_event_type = 'Client' then 'stalled'
		when wait_event_type = 'Lock' then 'blocked'
		else 'working' end` + fromMarked + " and objid = %d"
	results, err := conn.Exec(ctx, fmt.Sprintf(query, p.marker)).ReadAll()
	switch {
	case err != nil:
		return unknown
	case len(results[0].Rows) == 0:
		return missing
	}
	return activity(results[0].Rows[0][0])
}

// sendHeartbeat shows the server that the transaction is still wanted, for example while the cluster prepares an export.
func (s *postgresSession) sendHeartbeat() {
	if !s.mu.TryLock() { // a statement has begun meanwhile, or its rows are being printed
		return
	}
	defer s.mu.Unlock()

	ctx, cancel := context.WithTimeout(s.ctx, (maxStalled+1)*watchInterval)
	defer cancel()

	// The session must not continue after an error, because a commit would then roll back, and report success.
	switch _, err := s.conn.ExecContext(ctx, "select 1"); {
	case err != nil && ctx.Err() != nil:
		s.abandon(errSilent)
	case err != nil:
		s.abandon(s.markIfLostLocked(err))
	}
}
