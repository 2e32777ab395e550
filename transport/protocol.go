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

// A server offers one ALPN name for each level that it knows. A connection gets the highest one that both
// ends offer, and its replies have the fields of that level.

const protocolPrefix = "dems/"

// protocols returns the names that this server offers, the highest first.
func protocols() []string {
	var names []string
	for level := cluster.MaxLevel; level >= cluster.Level1; level-- {
		names = append(names, fmt.Sprint(protocolPrefix, level))
	}
	return names
}

// protocolOf returns the highest level that both ends of a connection know.
func protocolOf(connection *quic.Conn) cluster.Level {
	name := connection.ConnectionState().TLS.NegotiatedProtocol
	level, _ := strconv.ParseUint(strings.TrimPrefix(name, protocolPrefix), 10, 8) // it is one of protocols
	return cluster.Level(level)
}

// keepsStreams reports whether a protocol lets one stream carry several calls.
func keepsStreams(protocol cluster.Level) bool { return protocol >= cluster.Level2 }

// useProtocol has a codec read or write the fields of a protocol.
func useProtocol(c *cluster.Codec, protocol cluster.Level) {
	c.Protocol, c.Extended = protocol, protocol >= cluster.Level2
}

// outdatedError says that a server does not know the cluster's level.
type outdatedError struct{ knows, needed cluster.Level }

func (e outdatedError) Error() string {
	return fmt.Sprintf("the cluster is at level %d, which needs version %s or later", e.needed, feature.FirstVersion(e.needed))
}

// RequireLevel has the endpoint close and refuse the connections of servers that do not know a level.
func (e *Endpoint) RequireLevel(level cluster.Level) {
	if before := e.level.Swap(uint32(level)); before != uint32(level) {
		e.start(e.review)
	}
}

// checkLevel returns an error if a server does not know the level. A cluster with an ID has level 2 at least.
func (e *Endpoint) checkLevel(who caller) error {
	needed := cluster.Level(e.level.Load())
	if !e.clusterID().IsZero() {
		needed = max(needed, cluster.Level2)
	}
	if who.level >= needed {
		return nil
	}

	err := outdatedError{who.level, needed}
	e.logOutdated(who, err)
	return fmt.Errorf("upgrade %s: %w", who.subject(), err)
}

// logOutdated names a server that is refused for its version, once a minute. Its own log may not say why.
func (e *Endpoint) logOutdated(who caller, reason error) {
	e.outdated.Of(who.subject()).Occur(e.config.Logger, slog.LevelWarn,
		"a server was rejected because its version is too old; upgrade it", "server", who.subject(), "error", reason)
}

// OlderFrontEnds returns the connected front ends that know a lower level than this server, in the order
// of their names.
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

// OutdatedFrontEnds returns the names of the connected front ends that know only level 1.
func (e *Endpoint) OutdatedFrontEnds() []string {
	var names []string
	for _, frontEnd := range e.OlderFrontEnds() {
		if frontEnd.Level == cluster.Level1 {
			names = append(names, frontEnd.Name)
		}
	}
	return names
}
