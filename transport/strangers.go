package transport

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
)

const (
	// maxStrangers is the maximum length of strangers.callers, and also of strangers.alarms.
	maxStrangers = 2 * cluster.MaxNodes
	// alarmLifetime is how long an alarm stays in effect unless its sender repeats it.
	alarmLifetime = 20 * time.Second
)

// Alarm is a warning from a node of another cluster that both clusters are selling the same seats. That happens if an
// operator abandons a cluster's servers and restores it elsewhere, and the old servers then come back.
type Alarm struct {
	IsGivenUp bool      // the receiver's cluster is the abandoned one, which should be stopped
	Since     uint64    // the last log index that both clusters have in common; 0 if unknown
	Received  time.Time // set by the receiving endpoint
}

// strangers records the nodes outside this cluster that have contacted the endpoint.
type strangers struct {
	mu      sync.Mutex
	callers []string         // their addresses; see TakeStrangers
	alarms  map[string]Alarm // by the address of the sender
}

func (s *strangers) noteCaller(who caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if who.role == RoleNode && len(s.callers) < maxStrangers && !slices.Contains(s.callers, who.from) {
		s.callers = append(s.callers, who.from)
	}
}

// TakeStrangers returns and clears the addresses of the strangers that have dialled this node. A stranger is a node
// that belongs to another cluster, is not a member of this one, has a revoked certificate, or runs a version that is
// too old.
func (e *Endpoint) TakeStrangers() (addresses []string) {
	e.strangers.mu.Lock()
	defer e.strangers.mu.Unlock()
	addresses, e.strangers.callers = e.strangers.callers, nil
	return addresses
}

// Visit returns a client for the node at address, even if that node belongs to another cluster, is revoked or is
// outdated. Its certificate must still be from a trusted CA. Each dial is a single attempt, because the address may
// belong to an unrelated host by now.
//
// The caller must close the client. The node is not trusted, so the caller must not change anything merely because of
// its responses.
func (e *Endpoint) Visit(address string) *Replica {
	visited := e.Replica(address)
	visited.connector.isVisit = true
	visited.Expect(cluster.ID{})
	return visited
}

var alarmRPC = betweenNodes("alarm", alarmFields, nothingFields,
	func(_ context.Context, who caller, alarm Alarm) (nothing, error) {
		s := &who.called.strangers
		s.mu.Lock()
		defer s.mu.Unlock()

		s.forgetAlarmsLocked()
		if _, isKnown := s.alarms[who.from]; isKnown || len(s.alarms) < maxStrangers {
			alarm.Received = time.Now()
			s.alarms[who.from] = alarm
		}
		return nothing{}, nil
	})

func alarmFields(c *cluster.Codec, alarm *Alarm) {
	c.Flag(&alarm.IsGivenUp)
	c.Uint(&alarm.Since)
}

// Alarm delivers alarm to the node, whose Endpoint.Alarms then returns it. Only nodes may call it.
func (r *Replica) Alarm(ctx context.Context, alarm Alarm) error {
	_, err := alarmRPC.ask(ctx, r, alarm)
	return err
}

// Alarms returns the alarms that have not expired, by the addresses of their senders. The caller owns the map.
func (e *Endpoint) Alarms() map[string]Alarm {
	e.strangers.mu.Lock()
	defer e.strangers.mu.Unlock()
	e.strangers.forgetAlarmsLocked()
	return maps.Clone(e.strangers.alarms)
}

func (s *strangers) forgetAlarmsLocked() {
	maps.DeleteFunc(s.alarms, func(_ string, alarm Alarm) bool { return time.Since(alarm.Received) > alarmLifetime })
}
