package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/drill/history"
	"dems/drill/report"
	"dems/drill/traffic"
	"dems/internal/feature"
	"dems/internal/wait"
)

// OnSale is a scenario with a load of its own, so All does not have it.
const OnSale = "on-sale"

const aboutSale = "has many customers want the seats of one event, of whom a third let their holds expire, while " +
	"the leader is killed and then a node answers wrongly. Every seat is sold once, and the waiting list is served " +
	"in its order. It needs level 2."

// The size of a sale, unless the configuration has another.
const (
	DefaultCustomers = 20_000
	DefaultSeats     = 1_000
)

// saleClients is how many clients a sale has, unless the configuration says otherwise. A crowd asks at once.
const saleClients = 256

// saleScenarios returns the failures that strike during a sale.
func saleScenarios() []scenario { return slices.Concat(chosen("leader-kill"), chosen("wrong-results")) }

// prepareSale prepares the load of a sale, whose shop follows the drill's consumer.
func (d *drill) prepareSale(ctx context.Context, config traffic.Config) (load, error) {
	if !feature.Has(d.level(), feature.BoxOffice) {
		return nil, fmt.Errorf("%s needs level 2: %s", OnSale, dems.UpgradeRequired.Advice())
	}

	sale, err := traffic.PrepareSale(ctx, config, d.Customers, d.Seats)
	if err != nil {
		return nil, err
	}

	d.sale, d.judge = sale, judgeSale
	return sale, nil
}

// awaitSoldOut waits until every customer has come and every seat is sold, as long as the sale makes progress.
func (d *drill) awaitSoldOut(ctx context.Context) error {
	if d.sale == nil {
		return nil
	}
	d.does("waiting for the end of the sale")

	var before report.Sale
	for progress := time.Now(); wait.For(ctx, retryInterval); {
		now := d.sale.Figures()
		switch {
		case now.Arrived == now.Customers && now.Sold >= now.Seats:
			return nil
		case now.Arrived > before.Arrived || now.Sold > before.Sold:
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
			d.note("The seats were sold before the drill %s; a larger sale lasts longer.", round.What)
			return
		}
	}
}
