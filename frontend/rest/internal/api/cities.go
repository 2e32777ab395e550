package api

import "dems"

// CitiesOf returns the cities of the well-formed user IDs and event IDs in a request.
func CitiesOf(op dems.Op, request dems.Request) (cities []dems.City) {
	values := []string{request.By}
	for p := range op.Parameters().All() {
		values = append(values, *request.Field(p))
	}

	for _, value := range values {
		if user, ok := dems.ParseUserID(value); ok {
			cities = append(cities, user.City)
		}
		if event, ok := dems.ParseEventID(value); ok {
			cities = append(cities, event.City)
		}
	}
	return cities
}
