package main

import (
	"strings"
	"testing"
)

// PostgreSQL gets slower with more connections, so each rate of DEMS is also compared with PostgreSQL's best one, here
// with 4 connections. A row has the rate of DEMS, that of PostgreSQL, and their ratio.
func TestOrdersAreComparedWithTheBestOfPostgres(t *testing.T) {
	s := settings{connections: 64, points: counts{4, 400}}
	dems := figures{
		"one event, 64 connections": 6000, "one event, 400 connections": 9000, "one event, one stream": 20000,
	}
	postgres := figures{"one event, 4 connections": 500, "one event, 64 connections": 300, "one event, 400 connections": 200}

	var table strings.Builder
	if err := writeOrders(&table, s, []turn{{dems, postgres}}); err != nil {
		t.Fatal(err)
	}
	wantRows(t, &table,
		"one event, 64 connections 6000.0 300.0 20.00",
		"one event, 64 connections, beside PostgreSQL's best (4) 6000.0 500.0 12.00",
		"one event, 400 connections, beside PostgreSQL's best (4) 9000.0 500.0 18.00",
		"one event, one stream, beside PostgreSQL's best (4) 20000.0 500.0 40.00")
}
