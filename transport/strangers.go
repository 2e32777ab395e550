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
	// maxStrangers bounds the addresses that an endpoint keeps of strangers, and of alarms.
	maxStrangers = 2 * cluster.MaxNodes
	// alarmLifetime is how long an alarm counts unless it is repeated.
	alarmLifetime = 20 * time.Second
)

// Alarm tells a node that another cluster sells the same seats as its own.
type Alarm struct {
	IsGivenUp bool      // the receiver's cluster is the one that should stop
	Since     uint64    // the last log index that both have in common; 0 if it is not known
	Received  time.Time // not sent
}

// strangers is what an endpoint knows of nodes outside its cluster, by their addresses.
type strangers struct {
	mu      sync.Mutex
	callers []string
	alarms  map[string]Alarm
}

func (s *strangers) noteCaller(who caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if who.role == RoleNode && len(s.callers) < maxStrangers && !slices.Contains(s.callers, who.from) {
		s.callers = append(s.callers, who.from)
	}
}

// TakeStrangers returns the addresses of the nodes that have dialled this one since the last call, although they
// are of another cluster, revoked, outdated or no members.
func (e *Endpoint) TakeStrangers() (addresses []string) {
	e.strangers.mu.Lock()
	defer e.strangers.mu.Unlock()
	addresses, e.strangers.callers = e.strangers.callers, nil
	return addresses
}

// Visit returns a client of the node at address, whatever its cluster, and even if it is revoked or outdated. It dials
// only once, because the address may be somebody else's by now. The caller closes it, and changes nothing on its word.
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

// Alarm leaves an alarm with the node. Only nodes may do that.
func (r *Replica) Alarm(ctx context.Context, alarm Alarm) error {
	_, err := alarmRPC.ask(ctx, r, alarm)
	return err
}

// Alarms returns the alarms that still count, by the addresses of their senders. The caller owns the map.
func (e *Endpoint) Alarms() map[string]Alarm {
	e.strangers.mu.Lock()
	defer e.strangers.mu.Unlock()
	e.strangers.forgetAlarmsLocked()
	return maps.Clone(e.strangers.alarms)
}

func (s *strangers) forgetAlarmsLocked() {
	maps.DeleteFunc(s.alarms, func(_ string, alarm Alarm) bool { return time.Since(alarm.Received) > alarmLifetime })
}
