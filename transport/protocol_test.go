package transport

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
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

func TestStatusHasTheFieldsThatBothEndsKnow(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		status := extendedStatus()
		ofLevel2 := append([]byte{replyFrame}, write(t, status, atLevel2(statusFields))...)
		status.Older = []cluster.FrontEndLevel{{Name: "fe2", Level: cluster.Level2}}
		ofLevel3 := append(slices.Clone(ofLevel2), "\x01\x03fe2\x02"...)
		status.Rechecking = true
		ofLevel4 := append(slices.Clone(ofLevel3), 1)

		n1, fe1 := lab.start("n1", Config{}), lab.start("fe1", Config{})
		n1.Serve(&stub{status: func(context.Context) (cluster.NodeStatus, error) { return status, nil }})
		for level, want := range map[cluster.Level][]byte{2: ofLevel2, 3: ofLevel3, 4: ofLevel4, cluster.MaxLevel + 1: ofLevel4} {
			got, err := firstReply(dialKnowing(t, level, fe1, n1), rawRequest("status", nothing{}, nothingFields))
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("level %d: got %x, %v; want %x", level, got, err, want)
			}
		}

		if got, err := fe1.Replica("n1").Status(t.Context()); !slices.Equal(got.Older, status.Older) || !got.Rechecking {
			t.Errorf("older are %v, rechecking %t; %v", got.Older, got.Rechecking, err)
		}
	})
}

func TestSecondRaiseShutsOldServersOut(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		n1, fe1 := lab.startIn("n1", ourCluster), lab.start("fe1", Config{})
		n1.RequireLevel(cluster.Level2)
		request := rawRequest("status", nothing{}, nothingFields)
		current := dialKnowing(t, cluster.MaxLevel, fe1, n1)
		old := []*quic.Conn{
			dialKnowing(t, cluster.Level2, fe1, n1), dialKnowing(t, cluster.Level2, fe1, n1),
			dialKnowing(t, cluster.Level2, lab.start("n2", Config{}), n1),
		}
		for _, connection := range append(old, current) {
			if _, err := firstReply(connection, request); err != nil {
				t.Fatal(err)
			}
		}

		want := []cluster.FrontEndLevel{{Name: "fe1", Level: cluster.Level2}}
		if got := n1.OlderFrontEnds(); !slices.Equal(got, want) || n1.OutdatedFrontEnds() != nil {
			t.Errorf("older are %v, outdated %v", got, n1.OutdatedFrontEnds())
		}

		n1.RequireLevel(cluster.Level3)
		for _, connection := range old {
			select {
			case <-connection.Context().Done():
			case <-time.After(time.Second):
				t.Fatal("an old server stays connected")
			}
			if cause := context.Cause(connection.Context()); !strings.Contains(cause.Error(), "level 3, which needs version 0.3.0") {
				t.Errorf("it learns %v", cause)
			}
		}

		if err := callKnowing(t, cluster.Level2, fe1, n1, request); !refused(err) {
			t.Errorf("a new connection: %v", err)
		}
		if _, err := firstReply(current, request); err != nil {
			t.Errorf("a current front end: %v", err)
		}
	})
}
