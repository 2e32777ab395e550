package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/election"
	"dems/test/testcluster"
)

const (
	frontEnd  = "fe1"
	session   = 1
	events    = 12
	customers = 5000
	// nearlyDue is the part of the bytes for a snapshot that the log has when it is measured, in percent.
	nearlyDue = 97
)

// load is the operations that were ordered. Customers book an event and cancel it later, each request
// with a random key, as clients send them.
type load struct {
	operations int
	index      uint64
	batches    []batch
	booked     [customers]dems.EventKey
}

type batch struct {
	index uint64
	bytes uint64
}

func eventOf(number int) dems.EventKey {
	id, _ := dems.ParseEventID(fmt.Sprintf("%sM%02d0540", dems.DefaultCities()[number%3].City, 1+number))
	return dems.EventKey{Type: dems.Seminar, ID: id}
}

func (l *load) next() dems.Command {
	command := dems.Command{Time: time.Now().UTC().Truncate(time.Millisecond), Key: rand.Text()}
	l.operations++

	if l.operations <= events {
		command.Op = dems.AddEvent
		command.Event = eventOf(l.operations - 1)
		command.Capacity = customers
		command.By = dems.UserID{City: command.Event.ID.City, Role: dems.Manager, Number: 1}
		return command
	}

	number := mathrand.IntN(customers)
	command.By = dems.UserID{City: dems.DefaultCities()[number%3].City, Role: dems.Customer, Number: uint16(number)}
	command.Customer = command.By

	if booked := &l.booked[number]; booked.Valid() {
		command.Op = dems.CancelEvent
		command.Event = *booked
		*booked = dems.EventKey{}
	} else {
		*booked = eventOf(mathrand.IntN(events))
		command.Op, command.Event = dems.BookEvent, *booked
	}
	return command
}

func (c *nodes) openSession(ctx context.Context) error {
	_, err := c.propose(ctx, testcluster.Registration(frontEnd, session))
	if err == nil {
		_, _, err = c.follower(ctx) // finds the leader
	}
	return err
}

// propose has an entry ordered.
func (c *nodes) propose(ctx context.Context, entry []byte) (reply cluster.BatchReply, err error) {
	err = await(ctx, func(ctx context.Context) (err error) {
		reply, err = c.clients[cmp.Or(c.leader, c.ids[0])].Propose(ctx, entry) // a follower relays it
		return err
	})
	if err == nil {
		c.index = reply.Vote.Index
	}
	return reply, err
}

// orderBatch orders a full batch.
func (c *nodes) orderBatch(ctx context.Context) error {
	commands := make([]dems.Command, cluster.MaxBatchCommands)
	for i := range commands {
		commands[i] = c.next()
	}

	_, err := c.order(ctx, commands, dems.OK)
	return err
}

// order orders some commands as one batch. It returns their results, which have to have the code want.
func (c *nodes) order(ctx context.Context, commands []dems.Command, want dems.Code) ([]dems.Result, error) {
	next := cluster.Batch{Session: session, Number: uint64(len(c.batches) + 1), Commands: commands}
	entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: next})
	reply, err := c.propose(ctx, entry)
	if err != nil {
		return nil, err
	}
	c.batches = append(c.batches, batch{reply.Vote.Index, uint64(len(entry))})

	results, err := cluster.DecodeResults(reply.Results)
	for i := range results {
		if results[i].Code != want {
			return nil, fmt.Errorf("%+v is answered with %s, and not with %s", commands[i], results[i].Code, want)
		}
	}
	if err == nil && len(results) != len(commands) {
		err = fmt.Errorf("%d commands have %d results", len(commands), len(results))
	}
	return results, err
}

func (c *nodes) fill(ctx context.Context, operations int) error {
	for c.operations < operations {
		if err := c.orderBatch(ctx); err != nil {
			return err
		}
	}
	return nil
}

// fillUntilDue orders operations until the leader's next snapshot is nearly due.
func (c *nodes) fillUntilDue(ctx context.Context) error {
	if _, _, err := c.follower(ctx); err != nil { // finds the leader
		return err
	}

	for settings := election.DefaultSettings(); ctx.Err() == nil; {
		newest, logged := c.newestSnapshot(), uint64(0)
		for i := len(c.batches) - 1; i >= 0 && c.batches[i].index > newest.index; i-- {
			logged += c.batches[i].bytes
		}

		due := settings.SnapshotDue(uint64(newest.size))
		if logged >= due { // the snapshot is on its way
			wait.For(ctx, settleTime)
			continue
		}
		if logged >= due*nearlyDue/100 {
			return nil
		}
		if err := c.orderBatch(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}
