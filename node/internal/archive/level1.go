package archive

import (
	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
)

// level1Records describes the city logs as they were frozen when the cluster left feature level 1. It implements
// citylog.State.
type level1Records []cluster.Level1Log

func (logs level1Records) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	for _, log := range logs {
		if log.City == city {
			return log.Records, log.Chain
		}
	}
	return 0, cluster.Digest{}
}

// keptCities returns the cities in logs whose level-1 records have not been trimmed or declared lost.
func keptCities(logs []cluster.Level1Log) (cities dems.Cities) {
	for _, log := range logs {
		if !log.Gone {
			cities = append(cities, dems.NamedCity{City: log.City})
		}
	}
	return cities
}

// stateWithHistory is a state machine or its snapshot.
type stateWithHistory interface {
	citylog.State
	History() cluster.History
}

// recordsOf returns the count and hash of each city's level-1 records, according to state. At level 1 the state tracks
// them itself. From level 2 on, its history has the final values.
func recordsOf(state stateWithHistory) citylog.State {
	if kept := state.History(); kept.HasBegun() {
		return level1Records(kept.Level1)
	}
	return state
}

// currentRecords implements citylog.State by looking at the node's current state in every call.
type currentRecords struct{ state State }

func (p currentRecords) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	p.state.View(func(machine *fsm.Machine) { records, chain = recordsOf(machine).CityLog(city) })
	return records, chain
}
