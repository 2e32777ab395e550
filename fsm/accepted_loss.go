package fsm

import "dems/cluster"

// acceptLoss records that the changes which a rollback has lost are given up. Their tickets' numbers are skipped, as
// after a restore. It returns a sentence that says what it did, or "" if that loss has been accepted already.
func (m *Machine) acceptLoss(change *cluster.Change) (done string) {
	if change.Before.Compare(m.topology.LossAccepted) <= 0 {
		return ""
	}

	m.skipTicketNumbers(change)
	next := m.topology
	next.LossAccepted = change.Before
	m.setTopology(next)
	return "The loss of changes in a rollback is accepted."
}
