package client_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"dems"
	"dems/client"
)

func TestLoggedResponsesHaveNoSecrets(t *testing.T) {
	code := dems.TicketCode{1, 2, 3}
	secret := code.String()
	reply := client.Reply{Sequence: 812, Body: []byte(secret)}
	result := client.Result{Reply: reply, Outcome: dems.Booked, Ticket: &dems.TicketBody{Code: code}}
	bodyAsNumbers := fmt.Sprint(reply.Body) // how the text handler writes bytes in a struct

	for _, response := range []any{
		result,
		&result,
		&client.BatchAnswer{Reply: reply},
		&client.SchedulePage{Reply: reply},
		&client.QRCodeList{Reply: reply, QRCodes: []client.QRCode{{Code: code}}},
		&client.QRScan{Reply: reply, Text: secret},
		&client.AccountToken{Reply: reply, Token: secret},
	} {
		var log bytes.Buffer
		slog.New(slog.NewJSONHandler(&log, nil)).Info("done", "response", response)
		slog.New(slog.NewTextHandler(&log, nil)).Info("done", "response", response)

		got := log.String()
		if strings.Contains(got, secret) || strings.Contains(got, bodyAsNumbers) || !strings.Contains(got, "response.sequence=812") {
			t.Errorf("%T is logged as\n%swant its sequence, and no secret", response, got)
		}
	}
}
