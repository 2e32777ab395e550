package drill

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/drill/report"
	"dems/drill/target"
	"dems/drill/traffic"
)

// Config is the configuration of a drill.
type Config struct {
	Scenario  string         // one of Scenarios, All, or OnSale
	Target    target.Cluster // the processes of the cluster that the endpoints lead to
	Endpoints []string       // URLs of front ends
	// Token returns the bearer tokens of the users whom the drill plays, and of an operator, like client.Config.Token.
	// Nil where authentication is off.
	Token func(dems.UserID) (string, error)
	// Rounds is how many rounds each scenario has. Default 3, in a sale 1; with a Duration, as many as fit.
	Rounds int
	// Duration is the time during which new rounds start. A round that has started is always finished. If it is 0, only
	// Rounds limits the drill.
	Duration time.Duration
	Seed     uint64 // of the choice of failures and requests; 0: a random one
	Clients  int    // each with one request at a time; 0: the default of package traffic, in a sale 256
	// Rate is how many operations begin in a second, by all clients together. 0: 400, or less
	// if a Duration would have more operations than a history holds.
	Rate    float64
	Timeout time.Duration // of one operation with all its retries; default 10 s
	Keep    string        // the directory for the files of the drill, which must not exist, or be empty
	Version string        // of the program, for the report
	Command string        // the command line that runs the drill again, for the report
	Doing   func(string)  // called with what the drill does next; may be nil
	Round   func(report.Round)
	RootCAs *x509.CertPool // the CAs of the front ends' certificates; nil: those of the system
	// Customers and Seats are the size of OnSale. Default 200,000 customers, and four customers for each seat.
	Customers, Seats int
	// ChangeLimit lets the drill change the cluster's monthly limit before each round. It puts the limit back at
	// the end.
	ChangeLimit bool
	// Places makes OnSale sell numbered seats.
	Places bool
	// Hang makes the order of SharedBug hang. All requests wait meanwhile, so Timeout is at least five minutes.
	Hang bool
}

const (
	maxDuration   = 24 * time.Hour // the upper limit of Config.Duration
	defaultRate   = 400            // operations a second
	maxRate       = 100_000
	defaultRounds = 3
	// maxOfHistory is how many operations a drill with a Duration plans for. The rest of the history is reserved for
	// the operations before and after the rounds.
	maxOfHistory = traffic.MaxOperations * 9 / 10
)

// Validate says what is wrong with a configuration. Zero fields that have a default are fine.
func (c Config) Validate() error {
	var wrong []error
	check := func(ok bool, format string, arguments ...any) {
		if !ok {
			wrong = append(wrong, fmt.Errorf("drill: "+format, arguments...))
		}
	}
	check(slices.Contains(append(Scenarios(), SharedBug, OnSale, All), c.Scenario), "%q is not a scenario: use %s or %s",
		c.Scenario, strings.Join(append(Scenarios(), SharedBug, OnSale), ", "), All)
	check(c.Rounds >= 0, "rounds: 1 or more")
	check(c.Duration >= 0 && c.Duration <= maxDuration, "duration: up to %v", maxDuration)
	check(c.Clients >= 0, "clients: 1 or more")
	check(c.Rate >= 0 && c.Rate <= maxRate, "rate: up to %d a second", maxRate)
	check(c.Rate*c.Duration.Seconds() <= maxOfHistory, "%v operations a second for %v are more than the %d that a "+
		"history holds; choose a lower rate or a shorter duration", c.Rate, c.Duration, maxOfHistory)
	check(c.Timeout >= 0, "timeout: above zero")
	check(!c.ChangeLimit || c.Scenario != OnSale, "%s does not change the monthly limit", OnSale)
	check(!c.Hang || c.Scenario == SharedBug, "hang: only for %s", SharedBug)
	check(!c.Places || c.Scenario == OnSale, "places: only for %s; the other scenarios use them anyway", OnSale)

	_, _, err := c.saleSize()
	check(err == nil, "%v", err)
	return errors.Join(wrong...)
}

func (c Config) withDefaults() Config {
	if c.Rounds == 0 && c.Duration == 0 {
		c.Rounds = defaultRounds
		if c.Scenario == OnSale {
			c.Rounds = 1
		}
	}
	if c.Scenario == OnSale {
		c.Clients = cmp.Or(c.Clients, saleClients)
	}
	c.Seed = cmp.Or(c.Seed, traffic.NewSeed())
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	if c.Hang {
		c.Timeout = max(c.Timeout, hangTimeout)
	}
	if c.Rate == 0 {
		c.Rate = defaultRate
		if seconds := c.Duration.Seconds(); seconds > 0 {
			c.Rate = min(c.Rate, maxOfHistory/seconds)
		}
	}
	return c
}
