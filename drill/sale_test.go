package drill

import "testing"

func TestSaleSize(t *testing.T) {
	type size struct{ customers, seats int }
	var rejected size
	for name, test := range map[string]struct{ given, want size }{
		"the default":            {want: size{customers: 200_000, seats: 50_000}},
		"both numbers":           {given: size{customers: 600, seats: 30}, want: size{customers: 600, seats: 30}},
		"only customers":         {given: size{customers: 5_000}, want: size{customers: 5_000, seats: 1_250}},
		"only seats":             {given: size{seats: 30}, want: size{customers: 120, seats: 30}},
		"the smallest":           {given: size{customers: 2}, want: size{customers: 2, seats: 1}},
		"the largest":            {given: size{customers: 400_000, seats: 100_000}, want: size{customers: 400_000, seats: 100_000}},
		"too many customers":     {given: size{customers: 400_001, seats: 1}, want: rejected},
		"too many seats":         {given: size{customers: 400_000, seats: 100_001}, want: rejected},
		"too little competition": {given: size{customers: 59, seats: 30}, want: rejected},
		"negative seats":         {given: size{seats: -1}, want: rejected},
		"negative customers":     {given: size{customers: -1}, want: rejected},
	} {
		config := Config{Scenario: OnSale, Customers: test.given.customers, Seats: test.given.seats}
		customers, seats, err := config.saleSize()
		got := size{customers, seats}
		if err != nil {
			got = rejected
		}
		if got != test.want {
			t.Errorf("%s: got %+v and the error %v, want %+v", name, got, err, test.want)
		}

		if err := config.Validate(); (err != nil) != (test.want == rejected) {
			t.Errorf("%s: Validate returns %v", name, err)
		}
	}
}
