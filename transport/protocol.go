package transport

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"dems/cluster"
	"dems/internal/feature"

	"github.com/quic-go/quic-go"
)

// Servers negotiate a protocol version in the TLS handshake (ALPN). Each offers one name, such as dems/10, for every
// feature level from cluster.Floor to its highest, and the connection uses the highest that both offer. Replies include
// the fields that were added up to that level.

const protocolPrefix = "dems/"

// protocols returns the names that this server offers, the highest first.
func protocols() []string {
	var names []string
	for level := cluster.MaxLevel; level >= cluster.Floor; level-- {
		names = append(names, fmt.Sprint(protocolPrefix, level))
	}
	return names
}

// protocolOf returns the highest feature level that both ends of connection support.
func protocolOf(connection *quic.Conn) cluster.Level {
	return levelOfProtocol(connection.ConnectionState().TLS.NegotiatedProtocol)
}

// levelOfProtocol returns the feature level in the protocol name, or 0 if that is not a protocol of DEMS.
func levelOfProtocol(name string) cluster.Level {
	number, isOurs := strings.CutPrefix(name, protocolPrefix)
	level, err := strconv.ParseUint(number, 10, 8)
	if !isOurs || err != nil {
		return 0
	}
	return cluster.Level(level)
}

// outdatedError means that a server's version does not support the cluster's feature level. knows is the highest level
// that it does support.
type outdatedError struct{ knows, needed cluster.Level }

func (e outdatedError) Error() string {
	return fmt.Sprintf("the cluster is at level %d, which needs version %s or later", e.needed, feature.FirstVersion(e.needed))
}

// RequireLevel makes the endpoint reject servers that do not support level, and close its existing connections to them.
func (e *Endpoint) RequireLevel(level cluster.Level) {
	if before := e.level.Swap(uint32(level)); before != uint32(level) {
		e.start(e.checkConnections)
	}
}

// checkLevel returns an error if who does not support the level that was passed to RequireLevel.
func (e *Endpoint) checkLevel(who caller) error {
	needed := cluster.Level(e.level.Load())
	if who.level >= needed {
		return nil
	}

	err := outdatedError{who.level, needed}
	e.logOutdated(who, err)
	return fmt.Errorf("upgrade %s: %w", who.subject(), err)
}

// logOutdated logs that who was rejected because of its version, at most once a minute for each server. The old
// server's own log may not show the reason.
func (e *Endpoint) logOutdated(who caller, reason error) {
	e.outdated.Of(who.subject()).Occur(e.config.Logger, slog.LevelWarn,
		"a server was rejected because its version is too old; upgrade it", "server", who.subject(), "error", reason)
}

// OlderFrontEnds returns the connected front ends whose highest feature level is lower than this server's, sorted by
// name.
func (e *Endpoint) OlderFrontEnds() []cluster.FrontEndLevel {
	e.mu.Lock()
	defer e.mu.Unlock()

	var older []cluster.FrontEndLevel
	for _, who := range e.connections {
		frontEnd := cluster.FrontEndLevel{Name: who.name, Level: who.level}
		if who.role == RoleFrontEnd && who.level < cluster.MaxLevel && !slices.Contains(older, frontEnd) {
			older = append(older, frontEnd)
		}
	}

	slices.SortFunc(older, func(a, b cluster.FrontEndLevel) int { return strings.Compare(a.Name, b.Name) })
	return older
}
