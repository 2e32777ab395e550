package visit

import (
	"fmt"
	"strings"
	"time"
)

const (
	// Manager is the user who creates the programme.
	Manager = "TORM0001"
	// SalePath is the path of the event that the visitors want to book.
	SalePath = "/v1/events/seminar/TOR:sale"
	// Seats is the number of seats at that event: 20 sections with 10 rows of 100.
	Seats = 20_000
	// Events is the number of events in the programme, including that one. They fill one page.
	Events = 100
)

// Put is a PUT request of the manager.
type Put struct{ Path, Body string }

// Plan returns the seating plan of the event at SalePath, as JSON.
func Plan() string {
	rows := make([]string, Seats/100)
	for row := range rows {
		rows[row] = fmt.Sprintf(`{"section":"S%d","row":"%d","places":"1-100"}`, row/10, row%10+1)
	}
	return `{"rows":[` + strings.Join(rows, ",") + `]}`
}

// Programme returns the requests that create the seating plan and the events. The events take place within a month of
// today, and the one at SalePath is listed first.
func Programme(today time.Time) []Put {
	inDays := func(days int) string { return today.AddDate(0, 0, days).Format(time.DateOnly) }

	puts := []Put{
		{"/v1/plans/TOR:arena", Plan()},
		{SalePath, fmt.Sprintf(`{"title":"The concert","date":%q,"plan":"TOR:arena","seatsPerCustomer":4}`, inDays(1))},
	}
	for number := 1; number < Events; number++ {
		puts = append(puts, Put{
			Path: fmt.Sprint("/v1/events/seminar/TOR:show-", number),
			Body: fmt.Sprintf(`{"title":"Show number %d","date":%q,"capacity":%d}`, number, inDays(2+number%28), 100+number),
		})
	}
	return puts
}

// SeatOf returns the seat that a visitor selects. Up to Seats visitors all get different seats, scattered over the hall.
func SeatOf(visitor int) string {
	seat := visitor * 7919 % Seats // 7919 is prime
	return fmt.Sprintf("S%d/%d/%d", seat/1000, seat/100%10+1, seat%100+1)
}
