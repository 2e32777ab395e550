package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// tryDialKnowing connects as a server that supports the feature levels up to level.
func tryDialKnowing(t *testing.T, level cluster.Level, from, to *Endpoint) (*quic.Conn, error) {
	config := from.config.Credentials.clientTLS("")
	config.NextProtos = nil
	for ; level > 0; level-- {
		config.NextProtos = append(config.NextProtos, fmt.Sprint("dems/", level))
	}
	return from.transport.Dial(t.Context(), to.Addr(), config, from.config.quicConfig(true))
}

// dialKnowing is tryDialKnowing for a connection that the node must accept.
func dialKnowing(t *testing.T, level cluster.Level, from, to *Endpoint) *quic.Conn {
	t.Helper()
	connection, err := tryDialKnowing(t, level, from, to)
	if err != nil {
		t.Fatal(err)
	}
	return connection
}

// callKnowing sends request on a new connection. If the node rejects that connection, either the dial or the request
// fails, depending on when the rejection arrives.
func callKnowing(t *testing.T, level cluster.Level, from, to *Endpoint, request []byte) error {
	connection, err := tryDialKnowing(t, level, from, to)
	if err == nil {
		_, err = firstReply(connection, request)
	}
	return err
}

func TestConnectionUsesTheHighestCommonProtocol(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1, fe1 := lab.startIn("n1", ourCluster), lab.start("fe1", Config{})
		for level := cluster.Floor; level <= cluster.MaxLevel+1; level++ {
			want := append([]byte{replyFrame}, write(t, extendedStatus(), func(c *cluster.Codec, status *cluster.NodeStatus) {
				c.Protocol = level
				statusFields(c, status)
			})...)
			connection := dialKnowing(t, level, fe1, n1)
			got, err := firstReply(connection, rawRequest("status", nothing{}, nothingFields))
			if used := protocolOf(connection); used != min(level, cluster.MaxLevel) || err != nil || !bytes.Equal(got, want) {
				t.Errorf("level %d: protocol %d, status %x, %v", level, used, got, err)
			}
		}
	})
}

// logBuffer collects the log of an endpoint.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), text)
}

func TestCallerBelowTheFloorIsRejected(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		var log logBuffer
		n1, fe1 := lab.start("n1", Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}), lab.start("fe1", Config{})
		dialKnowing(t, cluster.Floor, fe1, n1)
		if lines := log.count(cluster.UpgradeStep); lines != 0 {
			t.Errorf("%d lines about a caller at the floor", lines)
		}

		for round := 1; round <= 2; round++ {
			for level := cluster.Level1; level < cluster.Floor; level++ {
				if _, err := tryDialKnowing(t, level, fe1, n1); !lacksCommonProtocol(err) {
					t.Errorf("level %d: %v", level, err)
				}
			}
			if lines := log.count(cluster.UpgradeStep); lines != round {
				t.Errorf("%d lines name the upgrade step, want %d", lines, round)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

func TestCallToANodeBelowTheFloorNamesTheUpgradeStep(t *testing.T) {
	secure := credentials(t, authority, "n1").newTLS()
	secure.NextProtos = []string{"dems/9", "dems/1"}
	socket := udp(t, "")
	defer socket.Close()
	old := &quic.Transport{Conn: socket}
	defer old.Close()
	if _, err := old.Listen(secure, nil); err != nil {
		t.Fatal(err)
	}

	_, err := start(t, "fe1", Config{}).Replica(socket.LocalAddr().String()).Status(t.Context())
	kind(t, err, cluster.NotApplied)
	if !errors.Is(err, ErrOutdated) || !errors.Is(err, cluster.ErrTooOld) || !strings.Contains(err.Error(), cluster.UpgradeStep) {
		t.Errorf("got %v", err)
	}
}

func TestRaiseShutsOutServersThatLackTheLevel(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1, fe1 := lab.startIn("n1", ourCluster), lab.start("fe1", Config{})
		n1.RequireLevel(cluster.MaxLevel)
		request := rawRequest("status", nothing{}, nothingFields)
		connections := []*quic.Conn{
			dialKnowing(t, cluster.MaxLevel, fe1, n1), dialKnowing(t, cluster.MaxLevel, lab.start("n2", Config{}), n1),
		}
		for _, connection := range connections {
			if _, err := firstReply(connection, request); err != nil {
				t.Fatal(err)
			}
		}

		n1.RequireLevel(cluster.MaxLevel + 1)
		for _, connection := range connections {
			select {
			case <-connection.Context().Done():
			case <-time.After(time.Second):
				t.Fatal("a server that lacks the level stays connected")
			}
			reason := outdatedError{cluster.MaxLevel, cluster.MaxLevel + 1}
			if cause := context.Cause(connection.Context()); !strings.Contains(cause.Error(), reason.Error()) {
				t.Errorf("it learns %v", cause)
			}
		}

		if err := callKnowing(t, cluster.MaxLevel, fe1, n1, request); !refused(err) {
			t.Errorf("a new connection: %v", err)
		}
	})
}

func TestOlderFrontEnds(t *testing.T) {
	const older = cluster.MaxLevel - 1
	e := &Endpoint{connections: map[*quic.Conn]caller{
		new(quic.Conn): {role: RoleFrontEnd, name: "fe2", level: older},
		new(quic.Conn): {role: RoleFrontEnd, name: "fe2", level: older},
		new(quic.Conn): {role: RoleFrontEnd, name: "fe1", level: older},
		new(quic.Conn): {role: RoleFrontEnd, name: "fe3", level: cluster.MaxLevel},
		new(quic.Conn): {role: RoleNode, name: "n2", level: older},
	}}
	want := []cluster.FrontEndLevel{{Name: "fe1", Level: older}, {Name: "fe2", Level: older}}
	if got := e.OlderFrontEnds(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
