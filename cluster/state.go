package cluster

// NodeState is the state of a node as clients see it.
type NodeState string

// The states.
const (
	Healthy   NodeState = "healthy"   // it could carry the cluster if another node died now
	Suspected NodeState = "suspected" // it gave wrong answers lately
	Incorrect NodeState = "incorrect" // it is convicted
	Replacing NodeState = "replacing" // it is being emptied and started again
	Down      NodeState = "down"      // it does not answer, or could not carry the cluster
)

// StateOf returns the state of a node as clients see it: by whether it is ready to carry the cluster,
// by its condition and by its strikes.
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
