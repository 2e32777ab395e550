package replica

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"dems/cluster"
)

// plain has only the methods of cluster.Replica.
type plain struct{ cluster.Replica }

// partial also serves segments, and has a connection to close.
type partial struct{ plain }

var errOwn = cluster.NewReplicaError(cluster.BadRequest, errors.New("the replica's own answer"))

func (partial) ReadIndex(context.Context) (uint64, error)       { return 0, errOwn }
func (partial) Segment(context.Context, uint64) ([]byte, error) { return nil, errOwn }
func (partial) Close() error                                    { return errOwn }

func TestEveryMissingAbilityAnswersBadRequest(t *testing.T) {
	full := Complete(plain{})
	for wanted := range reflect.TypeFor[Server]().Methods() {
		if _, isReleased := reflect.TypeFor[cluster.Replica]().MethodByName(wanted.Name); isReleased {
			continue
		}

		var arguments []reflect.Value
		for in := range wanted.Type.Ins() {
			arguments = append(arguments, reflect.Zero(in))
		}
		results := reflect.ValueOf(full).MethodByName(wanted.Name).Call(arguments)
		err, _ := results[len(results)-1].Interface().(error)
		if !Lacks(err) || cluster.KindOf(err) != cluster.BadRequest {
			t.Errorf("%s: %v", wanted.Name, err)
		}
	}

	full.Expect(cluster.ID{})
	full.Redial()
	if err := full.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
}

func TestOwnAbilitiesAreKept(t *testing.T) {
	full := Complete(partial{})
	_, errOfIndex := full.ReadIndex(t.Context())
	_, errOfSegment := full.Segment(t.Context(), 1)
	for i, err := range []error{errOfIndex, errOfSegment, full.Close()} {
		if !errors.Is(err, errOwn) || Lacks(err) {
			t.Errorf("call %d: %v", i, err)
		}
	}

	if Complete(full) != full {
		t.Error("a full replica was wrapped")
	}
	if Complete(nil) != nil {
		t.Error("nil became a replica")
	}
}
