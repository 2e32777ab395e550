package ask

import (
	"context"
	"errors"

	"dems/cluster"
)

var errNoResponse = errors.New("no response in time")

// Cause returns why a question to a node has failed with err, for a log. It omits whether the call was applied, which
// is irrelevant for a request that changes nothing.
func Cause(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errNoResponse
	}
	if failure, ok := errors.AsType[*cluster.ReplicaError](err); ok && failure.Err != nil {
		return failure.Err
	}
	return err
}
