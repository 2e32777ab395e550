package sheet

import (
	"fmt"
	"strings"
	"testing"

	"dems"
)

func TestRulesOfASaleAreRead(t *testing.T) {
	for cells, want := range map[string]string{
		`4,"Stalls=300, student=50",yes`: "4 stalls=300,student=50 true",
		`4.0,"stalls: 1,200; box: 8",X`:  "4 box=8,stalls=1200 true",
		`,"b = 1 200 | a = 0",TRUE`:      "0 a=0,b=1200 true",
		",\"1=100,200=5\n3=7\",paid":     "0 1=100,200=5,3=7 true",
		`1,"{""stalls"":3}",No`:          "1 stalls=3 false",
		`,"Music, Film",free`:            "0  false",
		`0,,`:                            "enter a whole number from 1 to 100",
		`,stalls=lots,`:                  "such as stalls=300, student=50",
		`,"a=1,a=2",`:                    "different categories",
		`,front stalls=3,`:               "a name has up to 64 characters from",
		`,stalls=1.200,`:                 "the point could be a thousands separator or a decimal point",
		`,,maybe`:                        "unclear whether guests pay",
	} {
		table := "event,Seats per customer,Categories,Paid\nTORM040331," + cells
		commands, _, err := commandsOf([]byte(table), "file", "", ownOptions())

		got := fmt.Sprint(err)
		if err == nil {
			details := commands[0].Patch.Apply(dems.Details{})
			got = fmt.Sprintf("%d %s %t", details.SeatsPerCustomer, details.Categories, details.Paid)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", cells, got, want)
		}
	}
}

func TestSeatsOfABookingAreRead(t *testing.T) {
	for table, want := range map[string]string{
		"Seats,Category,Order ID\n4,Stalls,A-1": "{4 false false stalls A-1 0  }",
		"Qty,Ticket,Order no\n1,812,1041.0":     "{1 false false  1041 812  }",
		"Ticket,category,orderID\nVIP,N/A,":     "{0 false false   0  }",
		"Quantity\nseveral":                     "enter a whole number from 1 to 100",
		"Seats\n101":                            "enter a whole number from 1 to 100",
		"Category\nFront stalls":                "enter one of the event's categories",
		"orderID\n..":                           "enter an order ID",
	} {
		table = "event,customer," + strings.Replace(table, "\n", "\nTORM040331,MTLC0001,", 1)
		commands, _, err := commandsOf([]byte(table), "file", "", ownOptions())

		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(commands[0].Party)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", table, got, want)
		}
	}
}
