package drill

import "testing"

func TestSaleSize(t *testing.T) {
	type size struct{ customers, seats int } // zero: not given, or refused
	for _, test := range []struct{ given, ofSeats, ofOrders size }{
		{size{}, size{20_000, 1_000}, size{200_000, 50_000}},
		{size{600, 30}, size{600, 30}, size{600, 30}},
		{size{5_000, 0}, size{5_000, 1_000}, size{5_000, 1_250}},
		{size{0, 30}, size{20_000, 30}, size{120, 30}},
		{size{2, 0}, size{}, size{2, 1}},
		{size{400_000, 100_000}, size{}, size{400_000, 100_000}},
		{size{400_001, 1}, size{}, size{}},
		{size{400_000, 100_001}, size{}, size{}},
		{size{59, 30}, size{}, size{}},
		{size{0, -1}, size{}, size{}},
		{size{-1, 0}, size{}, size{}},
	} {
		config := Config{Scenario: OnSale, Customers: test.given.customers, Seats: test.given.seats}
		for ofOrders, want := range map[bool]size{false: test.ofSeats, true: test.ofOrders} {
			customers, seats, err := config.saleSize(ofOrders)
			isRefused := want == size{}
			if isRefused != (err != nil) || !isRefused && want != (size{customers, seats}) {
				t.Errorf("%v, of orders %t: %d customers, %d seats, %v", test.given, ofOrders, customers, seats, err)
			}
		}

		if err := config.Validate(); (err != nil) != (test.ofOrders == size{}) {
			t.Errorf("%v: %v", test.given, err)
		}
	}
}
