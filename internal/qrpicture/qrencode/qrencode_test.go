package qrencode

import (
	"strings"
	"testing"

	"dems"
)

// TestRandomTicketCodesScan in frontend/internal/qrsearch reads the codes back.

func TestTicketsHaveOneSizeAndLevel(t *testing.T) {
	for _, text := range []string{"K7QF2M4XWJ5TZB3HNC6RDYVPGA", "23456723456723456723456724"} {
		code, isValid := dems.ParseTicketCode(text)
		rows := Ticket(code)
		if !isValid || len(rows) != TicketSide {
			t.Fatalf("%s has %d rows, want %d", text, len(rows), TicketSide)
		}

		// The first two modules of the symbol's ninth row give the error correction level. Light and dark mean Q.
		const row, column = 4 + 8, 4 // with the quiet zone
		if got := rows[row][column : column+2]; got != "01" {
			t.Errorf("%s has the level %s, want 01", text, got)
		}
	}
}

func TestTooLongTextIsAnError(t *testing.T) {
	if rows, err := Text(strings.Repeat("a", 3000)); err == nil {
		t.Errorf("got %d rows, want an error", len(rows))
	}
}

func BenchmarkTicket(b *testing.B) {
	for number := 0; b.Loop(); number++ {
		Ticket(dems.TicketCode{1, byte(number), byte(number >> 8)})
	}
}
