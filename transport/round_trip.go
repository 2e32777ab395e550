package transport

import "time"

// RoundTrip returns the time in which the node last acknowledged a packet, without the time for which it held the
// acknowledgement back. So it does not include the work of any call. It reports false while there is no connection,
// and neither waits nor dials.
func (r *Replica) RoundTrip() (roundTrip time.Duration, isKnown bool) {
	r.connector.mu.Lock()
	current := r.connector.current
	r.connector.mu.Unlock()

	if current == nil || !current.isMade() || current.dead() {
		return 0, false
	}
	return current.quic.ConnectionStats().LatestRTT, true
}
