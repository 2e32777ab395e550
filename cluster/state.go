package cluster

// NodeState is the state of a node as clients see it.
type NodeState string

// The states.
const (
	Healthy   NodeState = "healthy"   // the cluster could rely on it if another node failed now
	Suspected NodeState = "suspected" // its latest result differed from the majority's
	Incorrect NodeState = "incorrect" // it is convicted or quarantined
	Replacing NodeState = "replacing" // it was removed, and is rejoining with an empty data directory
	Down      NodeState = "down"      // it does not respond, or the cluster could not rely on it
)

// StateOf returns the state that clients see for a node with the given condition and number of strikes. ready says
// whether the node responds and has none of the problems with which it counts as down.
func StateOf(ready bool, condition Condition, strikes int) NodeState {
	switch {
	case condition == Expelled || condition == Rejoining:
		return Replacing
	case condition == Convicted || condition == Quarantined:
		return Incorrect
	case !ready:
		return Down
	case strikes > 0:
		return Suspected
	}
	return Healthy
}
