package fsm

import "dems"

// A booking follows a chain of pointers to its customer's seats, and another to its user's keys. Each link is rarely in
// the processor's cache, so a command mostly waits for memory. The processor can wait for many addresses at once if
// they do not depend on each other. So prefetch follows the chains of some commands side by side, one link at a time,
// before they are executed.
//
// It only reads, and nothing depends on what it finds. Unlike a real lookup, it takes a likely candidate without
// comparing IDs, because the processor stalls at a branch that it cannot predict.

// prefetchedCommands is how many commands are prefetched together. Their memory stays in the cache until
// they are executed.
const prefetchedCommands = 32

// prefetch reads the memory that commands are likely to need. It looks at no more than prefetchedCommands of them.
func (m *Machine) prefetch(commands []dems.Command) {
	commands = commands[:min(len(commands), prefetchedCommands)]
	if len(commands) > 1 {
		m.buffers.prefetched = m.prefetchCustomers(commands) + m.prefetchKeys(commands)
	}
}

// prefetchCustomers reads the customers of commands and their bookings. The result has no meaning, but keeps the
// compiler from dropping the reads.
func (m *Machine) prefetchCustomers(commands []dems.Command) (read uint64) {
	var hashes [prefetchedCommands]uint64
	for i := range commands {
		hashes[i] = m.customers.hashOf(commands[i].Customer)
	}

	var found [prefetchedCommands]*customer
	customers := m.customers.Guesses(&m.customers.byID, hashes[:len(commands)], found[:0])
	for _, c := range customers {
		read += uint64(c.id.Number) + uint64(c.bookings.Len())
	}
	for _, c := range customers {
		read += c.bookings.Touch()
	}
	return read
}

// prefetchKeys is like prefetchCustomers for the idempotency keys of the commands' users.
func (m *Machine) prefetchKeys(commands []dems.Command) (read uint64) {
	if m.keys.queues.Len() < prefetchedCommands { // so few queues are in the cache anyway
		return 0
	}

	var hashes [prefetchedCommands]uint64
	for i := range commands {
		hashes[i] = hashOfUser(m.keys.seed, commands[i].By)
	}

	var found [prefetchedCommands]*keyQueue
	queues := m.keys.queues.Guesses(&m.keys.byOwner, hashes[:len(commands)], found[:0])
	for _, q := range queues {
		read += q.generation + uint64(q.kept.count) + uint64(q.ranks[oldestKey])
	}
	for _, q := range queues {
		if list := &q.kept; list.count > 0 {
			read += list.index.seed + uint64(list.chunks[len(list.chunks)-1].offset)
		}
	}
	for _, q := range queues {
		if list := &q.kept; list.count > 0 {
			records := list.chunks[len(list.chunks)-1].records
			read += list.index.offsets.Touch() + uint64(records[len(records)-1])
		}
	}
	return read
}
