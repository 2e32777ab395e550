package archive

import (
	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
)

// level1Records are the records that the raise has frozen. They implement citylog.State.
type level1Records []cluster.Level1Log

func (logs level1Records) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	for _, log := range logs {
		if log.City == city {
			return log.Records, log.Chain
		}
	}
	return 0, cluster.Digest{}
}

// keptCities returns the cities whose records of level 1 are part of the history.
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

// recordsOf returns what a state says about the records of level 1.
func recordsOf(state stateWithHistory) citylog.State {
	if kept := state.History(); kept.HasBegun() {
		return level1Records(kept.Level1)
	}
	return state
}

// currentRecords are the records of level 1 that the state counts whenever it is asked. They implement citylog.State.
type currentRecords struct{ state State }

func (p currentRecords) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	p.state.View(func(machine *fsm.Machine) { records, chain = recordsOf(machine).CityLog(city) })
	return records, chain
}
