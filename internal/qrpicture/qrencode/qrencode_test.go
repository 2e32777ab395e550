package qrencode

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/makiuchi-d/gozxing/qrcode/decoder"

	"dems"
	"dems/test/testscale"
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

func TestTicketIsWhatTheLibraryDraws(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	for range testscale.Of(1000, 100_000) {
		var code dems.TicketCode
		_, _ = random.Read(code[:])                                                // it never fails
		modules, err := encode(code.String(), decoder.ErrorCorrectionLevel_Q, nil) // the library chooses the mask
		if err != nil {
			t.Fatal(err)
		}

		want := rowsOf(len(modules), func(x, y int) byte { return byte(modules[y][x]) })
		if got := Ticket(code); !slices.Equal(got, want) {
			t.Fatalf("%s is\n%s\nwant\n%s", code, strings.Join(got, "\n"), strings.Join(want, "\n"))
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
