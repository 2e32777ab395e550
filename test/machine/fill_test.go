//go:build linux

package machine

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

const (
	seatsOfEvent = 40_000
	smallOrder   = 4   // seats
	largeOrder   = 100 // seats
	// maxEvents ends a sale that is never stopped. So many events fit on none of the disks or containers here.
	maxEvents = 300
)

// sale sells orders as fast as a stream can.
type sale struct {
	*harness.ProcessCluster
	seats int   // of each order
	sold  []int // acknowledged orders of each event
}

// lineAnswer is what a sale reads of the answer to a line.
type lineAnswer struct {
	Status int
	Body   json.RawMessage
}

// stream sends some lines, and returns how many have succeeded, and the last answer.
func (s *sale) stream(count int, line func(number int) string) (done int, last lineAnswer) {
	s.T.Helper()
	var body bytes.Buffer
	for number := range count {
		fmt.Fprintln(&body, line(number))
	}

	request, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL+"/v1/batch", &body)
	harness.MustSucceed(s.T, err)
	request.Header = http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {"TORM0001"}}
	response, err := s.Client.Do(request)
	harness.MustSucceed(s.T, err)
	defer response.Body.Close()

	for answers := bufio.NewScanner(response.Body); answers.Scan(); done++ {
		harness.MustSucceed(s.T, json.Unmarshal(answers.Bytes(), &last))
		if last.Status >= http.StatusBadRequest {
			break
		}
	}
	return done, last
}

// eventFields returns the JSON fields that identify an event. Each number gets its own date in 2031, with 28 days to a
// month.
func eventFields(event int) string {
	return fmt.Sprintf(`"eventType":"seminar","eventID":"TORM%02d%02d31"`, 1+event%28, 1+event/28)
}

// orderFields returns the JSON fields for op on an order. The idempotency key and the IDs are derived from the
// arguments.
func orderFields(op string, event, order int) string {
	return fmt.Sprintf(`"op":%q,"key":"%[1]s-%d-%d","orderID":"order-%[2]d-%d","customerID":"TORC%04[3]d"`, op, event, order)
}

// sellEvent adds an event and sells it out. It returns the answer that has ended this early, if any.
func (s *sale) sellEvent() error {
	event, orders := len(s.sold), seatsOfEvent/s.seats
	done, last := s.stream(1+orders, func(number int) string {
		if number == 0 {
			return fmt.Sprintf(`{"op":"addEvent",%s,"capacity":%d,"seatsPerCustomer":%d}`, eventFields(event),
				seatsOfEvent, s.seats)
		}
		return fmt.Sprintf(`{%s,"items":[{%s,"seats":%d}]}`, orderFields("putOrder", event, number-1),
			eventFields(event), s.seats)
	})

	if done > 0 {
		s.sold = append(s.sold, done-1) // the first line added the event
	}
	if done <= orders {
		return fmt.Errorf("line %d of event %d: %d %s", done, event, last.Status, last.Body)
	}
	return nil
}

// fill sells until orders are refused for want of a resource.
func (s *sale) fill(resource string) {
	s.T.Helper()
	var err error
	for err == nil && len(s.sold) < maxEvents {
		err = s.sellEvent()
	}

	s.T.Logf("%d events are sold", len(s.sold))
	if err == nil || len(s.sold) == 0 || !strings.Contains(err.Error(), "almost no "+resource) {
		s.T.Fatalf("the sale ends with: %v", err)
	}
}

// awaitSnapshots waits until a majority of the nodes has written a Raft snapshot. Only a node that is short of space
// takes one, and sales may stop just before the last node is.
func (s *sale) awaitSnapshots() {
	s.T.Helper()
	harness.Eventually(s.T, harness.ReadyDeadline, "a majority takes a snapshot", func() error {
		var having []string
		for _, name := range s.Nodes {
			if len(harness.Snapshots(s.DataDir, name)) > 0 {
				having = append(having, name)
			}
		}
		if len(having) <= len(s.Nodes)/2 {
			return fmt.Errorf("only %v have one", having)
		}
		return nil
	})
}

// expectService checks that cancellations and reads still work, and that every node has all remaining orders.
func (s *sale) expectService() {
	s.T.Helper()
	const cancelled = 100
	s.sold[0] -= cancelled
	done, last := s.stream(cancelled, func(number int) string {
		return "{" + orderFields("cancelOrder", 0, s.sold[0]+number) + "}"
	})
	if done != cancelled {
		s.T.Fatalf("after %d cancellations: %d %s", done, last.Status, last.Body)
	}

	for event, orders := range s.sold {
		_, got := s.stream(1, func(int) string { return `{"op":"getEvent",` + eventFields(event) + "}" })
		if !bytes.Contains(got.Body, fmt.Appendf(nil, `"booked":%d,`, orders*s.seats)) {
			s.T.Errorf("after %d orders: %s", orders, got.Body)
		}
	}
	s.WaitEqual(harness.ReadyDeadline)
}

// fillAndEnlarge starts a prepared cluster and uses up a resource, before and after a restart. Sales have to come
// back once each node has got more of it.
func fillAndEnlarge(c *harness.ProcessCluster, seats int, resource string, enlarge func(node string)) {
	for _, name := range c.Processes() {
		c.Start(name)
	}
	c.WaitHealthy(harness.ReadyDeadline)

	s := &sale{ProcessCluster: c, seats: seats}
	s.fill(resource)
	switch {
	case seats == largeOrder: // the snapshot needs much more space than the node has reserved
		c.WaitForLog("n1", "no room for a snapshot")
	case resource == "disk":
		s.awaitSnapshots()
	}
	s.expectService()

	for _, name := range c.Nodes {
		c.Restart(name)
	}
	c.WaitEqual(harness.ReadyDeadline)
	s.fill(resource)
	s.expectService()

	for _, name := range c.Nodes {
		enlarge(name)
	}
	harness.Eventually(c.T, harness.ReadyDeadline, "sales come back", s.sellEvent)
	s.expectService()
}

func TestSmallDisksFill(t *testing.T) {
	harness.AloneIfMeasured(t)
	if !harness.CanMount() {
		t.Skip("a small disk needs the right to mount")
	}

	for name, test := range map[string]struct{ nodes, seats, diskMiB int }{
		"three nodes": {nodes: 3, seats: smallOrder, diskMiB: 64},
		"one node":    {nodes: 1, seats: smallOrder, diskMiB: 64},
		// This sells about 750,000 seats, whose snapshot is twice as large as the disk. A larger disk would take more seats.
		// The node checks each one before it writes a snapshot, and a busy machine would miss the deadline for that.
		"large orders": {nodes: 1, seats: largeOrder, diskMiB: 16},
	} {
		t.Run(name, func(t *testing.T) {
			c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), test.nodes)}
			c.NodeFlags = []string{"--snapshot-interval", "1s"}
			for _, name := range c.Nodes {
				folder := filepath.Join(c.DataDir, name)
				harness.MustSucceed(t, os.Mkdir(folder, 0o700))
				harness.MustSucceed(t, syscall.Mount("tmpfs", folder, "tmpfs", 0, fmt.Sprintf("size=%dm", test.diskMiB)))
				t.Cleanup(func() { harness.MustSucceed(t, syscall.Unmount(folder, syscall.MNT_DETACH)) })
			}

			c.Prepare()
			fillAndEnlarge(c, test.seats, "disk", func(node string) {
				harness.MustSucceed(t, syscall.Mount("", filepath.Join(c.DataDir, node), "", syscall.MS_REMOUNT, "size=1g"))
			})
		})
	}
}

// inContainer is the format of a script that runs a copy of demsd in an empty image. Its arguments are the binary, the
// image, the node's ID and the data directory. The second dd drops the copy from the page cache, so that the code
// counts towards the container's memory, as on a real machine.
const inContainer = `#!/bin/sh
dd if=%[1]q of="$0.demsd" conv=fsync status=none && chmod +x "$0.demsd"
dd if="$0.demsd" iflag=nocache count=0 status=none
exec docker run --rm --name %[2]s-%[3]s --network host --memory 192m --memory-swap 192m --volume %[4]q:%[4]q %[2]s "$0.demsd" "$@"
`

func TestSmallContainersFill(t *testing.T) {
	harness.AloneIfMeasured(t)
	engine := newComposeCluster(t)
	engine.createEmptyImage()

	for _, nodes := range testscale.Of([]int{1}, []int{1, 3}) {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, tempDirOnDisk(t), nodes), Programs: map[string]string{}}
			for _, name := range c.Nodes {
				c.Programs[name] = filepath.Join(c.DataDir, "run-"+name)
				script := fmt.Appendf(nil, inContainer, harness.Demsd(), engine.image, name, c.DataDir)
				harness.MustSucceed(t, os.WriteFile(c.Programs[name], script, 0o700))
				t.Cleanup(func() { _, _ = engine.try("docker", "rm", "--force", engine.image+"-"+name) }) // --rm has usually removed it
			}

			c.Prepare()
			fillAndEnlarge(c, smallOrder, "memory", func(node string) {
				engine.run("docker", "update", "--memory", "1g", "--memory-swap", "1g", engine.image+"-"+node)
			})
		})
	}
}
