package cluster

import "dems"

// continuesAfterRollback reports whether command is still executed while the proof of a rollback stops sales. Guests
// have to get in, and to sign in to see their tickets. Any other write could give away a seat that has been sold: even
// a cancellation or an erasure offers seats to the waiting list.
func continuesAfterRollback(command *dems.Command) bool {
	switch command.Op {
	case dems.CheckIn, dems.UndoCheckIn, dems.CheckOut, dems.SpendProofs:
		return true
	}
	return !command.Op.Mutates()
}

// ContinuingAfterRollback returns how many of the first commands are executed while sales are stopped.
func ContinuingAfterRollback(commands []dems.Command) int {
	for i := range commands {
		if !continuesAfterRollback(&commands[i]) {
			return i
		}
	}
	return len(commands)
}
