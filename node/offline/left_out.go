package offline

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// maxListed is how many omitted commands describeLeftOut lists individually. It only counts the rest.
const maxListed = 50

// describeLeftOut describes the writes in the log from index first on, as lines for the operator.
func describeLeftOut(ctx context.Context, folder *storage.Stopped, first uint64) (lines []string, err error) {
	if !folder.Continues() {
		return []string{fmt.Sprintf("everything from entry %d on; the city logs list those operations, with that seq "+
			"or a higher one", first)}, nil
	}

	var list leftOut
	err = folder.ReadEntries(ctx, func(entry *raft.Log) error {
		if entry.Index >= first {
			list.add(entry)
		}
		return nil
	})
	return list.summary(), err
}

// leftOut collects the descriptions of writes.
type leftOut struct {
	lines    []string
	unlisted map[string]int // by kind
}

func (l *leftOut) add(entry *raft.Log) {
	if entry.Type != raft.LogCommand {
		return
	}
	if l.unlisted == nil {
		l.unlisted = make(map[string]int)
	}

	describeEntry(entry, func(entry *raft.Log, kind, details string) {
		if len(l.lines) < maxListed {
			l.lines = append(l.lines, fmt.Sprintf("entry %d: %s%s", entry.Index, kind, details))
		} else {
			l.unlisted[kind]++
		}
	})
}

func (l *leftOut) summary() []string {
	lines := slices.Clip(l.lines)
	for _, kind := range slices.Sorted(maps.Keys(l.unlisted)) {
		lines = append(lines, fmt.Sprintf("%d more: %s", l.unlisted[kind], kind))
	}
	return lines
}

// describeEntry calls list for each write, revocation or change of the cluster in entry. It ignores reads, and the
// entries that servers propose for their own purposes.
func describeEntry(entry *raft.Log, list func(entry *raft.Log, kind, details string)) {
	decoded, err := cluster.DecodeEntry(entry.Data)
	switch {
	case err != nil:
		list(entry, "an entry that cannot be decoded", "")
	case decoded.Kind == cluster.RevocationEntry:
		list(entry, "a revocation", fmt.Sprintf(" of %q", decoded.Revocation.Subject))
	case decoded.Kind == cluster.ChangeEntry:
		list(entry, "a change of the cluster", "")
	}

	for i := range decoded.Batch.Commands {
		command := &decoded.Batch.Commands[i]
		if !command.Op.Mutates() {
			continue
		}

		var details strings.Builder
		fmt.Fprintf(&details, " by %s at %s", cmp.Or(command.By.String(), "a front end"), command.Time.UTC().Format(time.RFC3339))
		if command.Customer.IsCustomer() {
			fmt.Fprintf(&details, ", customer %s", command.Customer)
		}
		if command.OrderID != "" {
			fmt.Fprintf(&details, ", order %q", command.OrderID)
		}
		if command.Ticket != 0 {
			fmt.Fprintf(&details, ", ticket %d", command.Ticket)
		}
		if command.Event.Valid() {
			fmt.Fprintf(&details, ", event %s", command.Event)
		}
		list(entry, command.Op.String(), details.String())
	}
}
