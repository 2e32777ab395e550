package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"dems/drill/history"
	"dems/drill/report"
	"dems/drill/traffic"
	"dems/internal/wait"
)

// OnSale is a scenario with a load of its own, so it is not part of All.
const OnSale = "on-sale"

const aboutSale = "simulates many customers competing for a limited number of seats. During the sale, the drill " +
	"kills the leader and then makes a node return wrong results. One shop sells seats for two events with three " +
	"categories. Each order has 1 to 6 seats, and a third of the orders are abandoned. The drill checks that nothing " +
	"is oversold and that every order is complete. Two door scanners, connected to the first two endpoints, then scan " +
	"every ticket. Each ticket must be admitted exactly once."

// The size of a sale.
const (
	defaultCustomers = 200_000
	customersForSeat = 4       // unless the configuration has both numbers
	mostCustomers    = 400_000 // with mostSeats, they fit into a history
	mostSeats        = 100_000
)

// saleClients is how many clients a sale has, unless the configuration says otherwise. It is high to simulate a crowd.
const saleClients = 256

// saleScenarios returns the failures that are injected during a sale.
func saleScenarios() []scenario { return slices.Concat(chosen("leader-kill"), chosen("wrong-results")) }

// saleSize returns the size of the sale.
func (c Config) saleSize() (customers, seats int, err error) {
	customers = cmp.Or(c.Customers, c.Seats*customersForSeat, defaultCustomers)
	seats = cmp.Or(c.Seats, max(1, customers/customersForSeat))

	if seats < 1 || seats > mostSeats || customers/2 < seats || customers > mostCustomers {
		err = fmt.Errorf("%d customers for %d seats: a sale needs 1 to %d seats, two customers for each, and at most "+
			"%d customers", customers, seats, mostSeats, mostCustomers)
	}
	return customers, seats, err
}

// prepareSale prepares the load of OnSale.
func (d *drill) prepareSale(ctx context.Context, config traffic.Config) (load, error) {
	customers, seats, err := d.saleSize()
	if err != nil {
		return nil, err
	}

	config.Places = d.Places
	d.sale, err = traffic.PrepareSale(ctx, config, customers, seats, d.frontEnds)
	d.judge = judgeSale
	return d.sale, err
}

// awaitSoldOut waits until the sale is over, as long as it makes progress.
func (d *drill) awaitSoldOut(ctx context.Context) error {
	if d.sale == nil {
		return nil
	}
	d.does("waiting for the end of the sale")

	var before report.Sale
	for progress := time.Now(); wait.For(ctx, retryInterval); {
		now := d.sale.Figures()
		switch {
		case d.sale.IsOver():
			return nil
		case now.Arrived > before.Arrived || now.Sold > before.Sold || now.Scans > before.Scans:
			before, progress = now, time.Now()
		case time.Since(progress) > 2*effectTimeout:
			return fmt.Errorf("the sale has stopped at %d of %d seats, with %d of %d customers", now.Sold, now.Seats,
				now.Arrived, now.Customers)
		}
	}
	return context.Cause(ctx)
}

// judgeSale checks the order of the log. The consumer has checked the rules.
func judgeSale(_ context.Context, operations []history.Operation) Judgement {
	return Judgement{Order: judgeOrder(operations)}
}

// concludeSale adds the figures of a sale to the report.
func (d *drill) concludeSale() {
	figures := d.sale.Figures()
	d.report.Sale = &figures

	for _, round := range d.report.Rounds {
		if figures.Sold == figures.Seats && figures.LastSoldAt < round.At {
			d.note("The seats sold out before the drill %s. Use a larger sale to make it last longer.", round.What)
			return
		}
	}
}
