package database

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// PostgreSQL's error codes. The first two characters are the class of the error.
const (
	protocolViolation       = "08P01"
	untranslatableCharacter = "22P05"
	readOnlyTransaction     = "25006"
	loginRejected           = "28000"
	wrongPassword           = "28P01"
	unknownDatabase         = "3D000"
	insufficientPrivilege   = "42501"
	diskFull                = "53100"
	tooManyConnections      = "53300"
	configuredLimit         = "53400"
	lockNotAvailable        = "55P03"
	internalError           = "XX000"
	dataCorrupted           = "XX001"
	indexCorrupted          = "XX002"
)

var errReadOnly = errors.New("the database is read-only")

// lostError is an error after which the connection was closed.
type lostError struct{ error }

func (e lostError) Unwrap() error { return e.error }

// schemaError is a failure to create the schema.
type schemaError struct{ error }

func (e schemaError) Unwrap() error { return e.error }

const (
	checkAddress  = "check the address, and that the server is running"
	checkPassword = "check the user, and the password in PGPASSWORD, ~/.pgpass or the URL"
	checkDatabase = "check the database's name in the URL, or create the database"
	checkTLS      = "check sslmode, sslrootcert and sslcert in the URL"
	checkWritable = "unless a failover or maintenance is under way, use the primary server's address, and check the setting " +
		"default_transaction_read_only"
)

func (p *postgresServer) explain(err error) *Error {
	// A failed connection lists all of its attempts, such as those with and without TLS. If one got as far as finding
	// the database read-only, the errors of the others don't matter.
	if errors.Is(err, errReadOnly) {
		return &Error{Kind: Unavailable, Err: errReadOnly, Advice: checkWritable}
	}
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok {
		kind, advice := p.explainRejection(failed, err)
		return &Error{Kind: kind, Err: failed, Advice: advice}
	}

	_, isLost := errors.AsType[lostError](err)
	_, isOfLogin := errors.AsType[*pgconn.ConnectError](err)
	networkError, isOfNetwork := errors.AsType[*net.OpError](err)
	switch {
	case isOfLogin && p.isTLSMistake(err):
		return &Error{Err: err, Advice: checkTLS}
	case isOfNetwork: // err repeats it for each attempt
		return &Error{Kind: Unavailable, Err: networkError, Advice: checkAddress}
	case isLost:
		return &Error{Kind: Unavailable, Err: fmt.Errorf("the connection was lost: %w", err)}
	case errors.Is(err, errSilent):
		return &Error{Kind: Unavailable, Err: err, Advice: "check the network, the server and any connection pooler"}
	case isOfLogin && (p.hasConnected || isUnanswered(err)): // once the address has worked, it is not a mistake
		return &Error{Kind: Unavailable, Err: err, Advice: checkAddress}
	case isOfLogin:
		return &Error{Err: err, Advice: "check that the address and port are those of a PostgreSQL server, and the URL's parameters"}
	}

	// The connection works, so the driver was unable to convert a value.
	return &Error{Err: err, Advice: p.unlessUserQuery(undoChanges)}
}

// isUnanswered reports whether a connection has failed without any response from a server.
func isUnanswered(err error) bool {
	_, isOfDNS := errors.AsType[*net.DNSError](err)
	return isOfDNS || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded) ||
		pgconn.Timeout(err)
}

// unlessUserQuery returns advice about the mirror's own statements, or nothing if the statement may be a user's.
func (p *postgresServer) unlessUserQuery(advice string) string {
	if p.readOnly {
		return ""
	}
	return advice
}

// poolerMistakes has parts of PgBouncer's messages about wrong settings. It reports them with the same code as its outages.
var poolerMistakes = []struct{ message, advice string }{
	{"authentication failed", checkPassword + ", and the pooler's list of users"},
	{"no such user", checkPassword + ", and the pooler's list of users"},
	{"no such database", "check the database's name in the URL, and the pooler's list of databases"},
	{"unsupported startup parameter", "remove that parameter from the URL or from PGOPTIONS"},
	{"statement pooling", "set the pooler's pool_mode to transaction or session"},
	{"SSL required", checkTLS},
}

// explainRejection classifies an error that the server or a pooler has sent. err wraps failed.
func (p *postgresServer) explainRejection(failed *pgconn.PgError, err error) (_ Kind, advice string) {
	switch failed.Code {
	case protocolViolation:
		for _, mistake := range poolerMistakes {
			if strings.Contains(failed.Message, mistake.message) {
				return Permanent, mistake.advice
			}
		}
	case readOnlyTransaction:
		if p.readOnly { // the user's query has tried to write
			return Permanent, ""
		}
		return Unavailable, checkWritable
	case wrongPassword:
		return Permanent, checkPassword
	case loginRejected:
		return Permanent, "check that the user exists and may log in, and that the server's pg_hba.conf admits it from this machine"
	case unknownDatabase:
		return Permanent, checkDatabase
	case insufficientPrivilege:
		return Permanent, "ask the database's administrator to run: " + p.missingGrant(failed, err)
	case untranslatableCharacter:
		return Permanent, p.unlessUserQuery("the database's encoding cannot store every title. Use a database with the encoding UTF8")
	case diskFull:
		return NoSpace, "free some space on the database server. Nothing has been lost"
	case configuredLimit:
		return NoSpace, "raise that limit on the database server. Nothing has been lost"
	case tooManyConnections:
		return Unavailable, "close some connections, or raise the limit of the server, the database or the user"
	case internalError: // some hosted databases and poolers report their outages with it
		return Unavailable, "if this lasts, see the server's log"
	case dataCorrupted, indexCorrupted:
		return Permanent, "the database is damaged. Restore it from your backup, or make a new copy in another database"
	}

	switch failed.Code[:min(2, len(failed.Code))] {
	case "08", // the connection failed
		"25", // the transaction was idle for too long
		"40", // a deadlock
		"53", // the server is short of memory
		"55", // the database or a table is in use, or closed for maintenance
		"57", // the server is starting or stopping, or an administrator has ended the statement
		"58": // an I/O error
		return Unavailable, ""
	}
	return Permanent, p.unlessUserQuery(undoChanges)
}

// missingGrant returns the statements that give the user the right whose lack has caused failed. err wraps failed.
func (p *postgresServer) missingGrant(failed *pgconn.PgError, err error) string {
	database, user := pgx.Identifier{p.database()}.Sanitize(), pgx.Identifier{p.config.User}.Sanitize()
	_, isOfLogin := errors.AsType[*pgconn.ConnectError](err)
	_, isOfSchema := errors.AsType[schemaError](err)
	switch {
	case isOfLogin:
		return fmt.Sprintf("grant connect on database %s to %s", database, user)
	case isOfSchema:
		return "create schema dems authorization " + user
	case failed.Routine == "InitTempTableNamespace": // unlike the message, this does not depend on the server's language
		return fmt.Sprintf("grant temporary on database %s to %s", database, user)
	case p.readOnly:
		return fmt.Sprintf("grant usage on schema dems to %s; grant select on all tables in schema dems to %[1]s", user)
	}
	return fmt.Sprintf("grant usage, create on schema dems to %s; "+
		"grant select, insert, update, delete on all tables in schema dems to %[1]s", user)
}

// isTLSMistake reports whether a connection has failed because the server does not offer the encryption that the URL demands,
// or does not accept the client's certificate.
func (p *postgresServer) isTLSMistake(err error) bool {
	// With sslmode=prefer, err also lists the attempt with TLS when it was the one without TLS that failed.
	if slices.ContainsFunc(p.config.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.TLSConfig == nil }) {
		return false
	}

	alert, isOfNetwork := errors.AsType[*net.OpError](err)
	isRejected := isOfNetwork && alert.Op == "remote error" && strings.Contains(alert.Error(), "certificate")
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isOfUnknownCA := errors.AsType[x509.UnknownAuthorityError](err)          // with sslmode=verify-ca, the driver does the check
	isRefused := strings.Contains(err.Error(), "server refused TLS connection") // the driver has no type for this
	return isRejected || isUntrusted || isOfUnknownCA || isRefused
}

// sqlState returns the code of a PostgreSQL error, and "" for other errors.
func sqlState(err error) string {
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failed.Code
	}
	return ""
}
