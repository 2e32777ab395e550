package transport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// ErrOutdated means that the server that was dialled offers none of this server's protocols.
var ErrOutdated = fmt.Errorf("%w for feature level %d: %s", cluster.ErrTooOld, cluster.Floor, cluster.TooOldAdvice)

// noCommonProtocol is the TLS alert no_application_protocol, as a QUIC error code.
const noCommonProtocol quic.TransportErrorCode = firstCryptoError + 120

// lacksCommonProtocol reports whether a dial has failed with err because the two servers have no protocol in common.
func lacksCommonProtocol(err error) bool {
	broken, isBroken := errors.AsType[*quic.TransportError](err)
	return isBroken && broken.ErrorCode == noCommonProtocol
}

// logIfBelowFloor logs the upgrade step, at most once a minute, if hello comes from a server that knows only levels below
// cluster.Floor. Its handshake is about to fail, and its own log shows no more than a TLS alert.
func (e *Endpoint) logIfBelowFloor(hello *tls.ClientHelloInfo) {
	var highest cluster.Level
	for _, name := range hello.SupportedProtos {
		highest = max(highest, levelOfProtocol(name))
	}
	if highest == 0 || highest >= cluster.Floor {
		return
	}

	e.belowFloor.Occur(e.config.Logger, slog.LevelWarn,
		"a server was rejected because its version is too old for the feature level; "+cluster.TooOldAdvice,
		"from", hello.Conn.RemoteAddr().String(), "maxLevel", highest, "needed", cluster.Floor)
}
