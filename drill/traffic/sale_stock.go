package traffic

import (
	"fmt"
	"strings"

	"dems"
)

// saleCategories are the categories of each event, with their shares of its seats in per cent. They add up to more than
// all seats, so both the capacity and the categories reject orders.
var saleCategories = []struct {
	name  string
	share int
}{{"balcony", 35}, {"stalls", 55}, {"student", 15}}

// block is the seats of one category of an event. Without a category it is all seats of the event.
type block struct {
	event    dems.EventKey
	category string
}

func (b block) String() string { return strings.TrimSpace(b.event.String() + " " + b.category) }

// stock is how many seats each block has.
type stock map[block]int

// addEvent adds an event with its categories, each of which has a seat at least.
func (s stock) addEvent(event dems.EventKey, seats int) {
	s[block{event: event}] = seats
	for _, category := range saleCategories {
		s[block{event, category.name}] = (seats*category.share + 99) / 100
	}
}

// categories returns the categories of event with their quotas, in the format of dems.Details.
func (s stock) categories(event dems.EventKey) dems.Categories {
	var parts []string
	for _, category := range saleCategories {
		parts = append(parts, fmt.Sprintf("%s=%d", category.name, s[block{event, category.name}]))
	}
	return dems.Categories(strings.Join(parts, ","))
}

// rowPlaces is how many places a full row of a sale has.
const rowPlaces = 24

// rows returns the plan of an event, which has a section for each category.
func (s stock) rows(event dems.EventKey) (rows []dems.PlanRow) {
	for _, category := range saleCategories {
		for left := s[block{event, category.name}]; left > 0; left -= rowPlaces {
			rows = append(rows, dems.PlanRow{
				Section: category.name, Row: fmt.Sprint(len(rows) + 1), Category: category.name,
				Places: fmt.Sprint("1-", min(left, rowPlaces)),
			})
		}
	}
	return rows
}

func seatsOf(items []dems.Item) (seats int) {
	for _, item := range items {
		seats += int(item.Seats)
	}
	return seats
}
