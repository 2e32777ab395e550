package transport

import "time"

// RoundTrip returns QUIC's latest measurement of the network round-trip time to the node. It is based on packet
// acknowledgements, minus the time for which the node delayed them, so it does not include the time that calls take to
// process. isKnown is false if there is no connection. RoundTrip never blocks or dials.
func (r *Replica) RoundTrip() (roundTrip time.Duration, isKnown bool) {
	r.connector.mu.Lock()
	current := r.connector.current
	r.connector.mu.Unlock()

	if current == nil || !current.isConnected() || current.dead() {
		return 0, false
	}
	return current.quic.ConnectionStats().LatestRTT, true
}
