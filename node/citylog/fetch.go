package citylog

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
)

const (
	fetchTimeout      = 5 * time.Second // for one page of records
	fullFetchInterval = 20              // the number of attempts between two fetches of a peer's whole log
	lastingAttempts   = 5               // failed attempts until a gap counts as lasting: a few seconds
	fetchPauseMin     = 50 * time.Millisecond
	fetchPauseMax     = 5 * time.Second
)

// Source is a peer from which missing records can be fetched.
type Source interface {
	// CityLog returns the records in city's log from number first on, as whole lines of about maxBytes in total.
	CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error)
}

// sources returns the current peers.
func (l *Logs) sources() []Source {
	if l.config.Directory == nil {
		return l.config.Sources
	}

	var sources []Source
	ids, _ := l.config.Directory.Peers()
	for _, id := range ids {
		if peer := l.config.Directory.Peer(id); peer != nil {
			sources = append(sources, peer)
		}
	}
	return sources
}

// errMismatch means that appending the fetched records to this node's log would not produce the chain digest (the
// running hash of all records) that the replicated state has for that log.
var errMismatch = errors.New("fetched records have another chain digest")

// errNotFetched means that no peer has supplied the missing records.
var errNotFetched = errors.New("no peer has supplied the records")

// errInconclusive means that an attempt has failed although the peer may have the records: the peer did not respond, or
// this node could not store them. The records then don't count as lost.
var errInconclusive = errors.New("a peer could not be asked")

// fetch repairs the log of writer, and appends the records that it lacks compared with the replicated state. It retries
// until it has succeeded or ctx ends, and returns only errors that a retry can't fix.
//
// If wanted is not nil, and a local repair yields at least wanted.records records, fetch asks no peer. The caller must
// then compare the log with wanted.
func (l *Logs) fetch(ctx context.Context, writer *writer, wanted *position) error {
	pause := fetchPauseMin
	nextFullFetch := make(map[int]int) // for each source, the first attempt that may fetch its whole log
	var failure condition.Condition
	for attempt := 0; ; attempt++ {
		err := writer.repair(ctx)
		if err == nil && (wanted == nil || writer.end.records < wanted.records) {
			if !l.waitWhilePostponed(ctx) {
				return nil
			}
			err = l.fetchOnce(ctx, writer, attempt, nextFullFetch)
		}
		if !errors.Is(err, errNotFetched) && !errors.Is(err, errNotRebuilt) {
			return err
		}

		// The first failure isn't logged, because the peers may still be starting. resume logs the eventual success.
		if attempt > 0 {
			failure.Report(l.config.Logger, slog.LevelWarn, "missing city log records cannot be fetched from the other nodes",
				"city", writer.city, "path", writer.path, "from", writer.end.records, "error", err)
		}
		if attempt >= lastingAttempts {
			writer.publishGap(true, errors.Is(err, errNotFetched) && !errors.Is(err, errInconclusive))
		}
		if !wait.For(ctx, pause) {
			return nil
		}
		pause = min(2*pause, fetchPauseMax)
	}
}

// waitWhilePostponed waits until Config.Postponed allows fetching. It returns false if ctx ends first.
func (l *Logs) waitWhilePostponed(ctx context.Context) bool {
	for l.config.Postponed != nil && l.config.Postponed() {
		if !wait.For(ctx, fetchPauseMin) {
			return false
		}
	}
	return true
}

// fetchOnce asks one peer after another until one supplies all missing records with the right chain digest.
//
// If a peer's records don't lead from the end of the local log to that digest, either log may be wrong. fetchOnce then
// fetches the peer's whole log, which replaces the local one if it matches the replicated state. That is expensive, so
// nextFullFetch limits how often it happens for each peer.
func (l *Logs) fetchOnce(ctx context.Context, writer *writer, attempt int, nextFullFetch map[int]int) error {
	var target position
	target.records, target.chain = l.config.State.CityLog(writer.city)

	problems, sources := errNotFetched, l.sources()
	for i := range sources {
		number := (attempt + i) % len(sources) // each attempt starts with a different peer
		source := sources[number]
		records, err := l.fetchFile(ctx, source, writer.city, writer.end.position, target)
		if errors.Is(err, errMismatch) && writer.end.records > 0 && attempt >= nextFullFetch[number] {
			nextFullFetch[number] = attempt + fullFetchInterval
			if records, err = l.fetchFile(ctx, source, writer.city, position{}, target); err == nil {
				if err := l.setAside(writer, 0); err != nil {
					return errors.Join(err, records.Close())
				}
			}
		}
		if err == nil {
			return writer.appendFile(ctx, records)
		}
		problems = errors.Join(problems, err)
	}
	return problems
}

// fetchFile fetches the records between the positions from and to into a temporary file. The file is unlinked
// immediately, so that a crash leaves nothing behind. fetchFile fails unless it gets all the records, with the right
// chain digest.
func (l *Logs) fetchFile(
	ctx context.Context, source Source, city dems.City, from, to position,
) (*os.File, error) {
	file, err := os.CreateTemp(filepath.Dir(l.find(city).path), city.String()+".fetch-*")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errInconclusive, err)
	}
	writer := bufio.NewWriterSize(file, bufferBytes)
	err = os.Remove(file.Name())
	if err == nil {
		err = fetchFrom(ctx, source, city, from, to, writer)
	}
	if err == nil {
		err = writer.Flush()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// fetchFrom fetches the records between two positions from source, and writes them to writer. It returns errMismatch if
// they don't lead from the chain digest from.chain to to.chain.
func fetchFrom(ctx context.Context, source Source, city dems.City, from, to position, writer io.Writer) error {
	end := checkpoint{position: from}
	for end.records < to.records {
		page, err := fetchPage(ctx, source, city, end.records)
		if err != nil {
			return err
		}
		for _, line := range bytes.SplitAfter(page, []byte{'\n'}) {
			if len(line) == 0 || end.records == to.records {
				break
			}
			if !valid(line) {
				return fmt.Errorf("record %d is malformed", end.records)
			}
			end = end.after(line)
			if _, err := writer.Write(line); err != nil {
				return fmt.Errorf("%w: %w", errInconclusive, err)
			}
		}
	}
	if end.chain != to.chain {
		return errMismatch
	}
	return nil
}

// fetchPage fetches at least one record of city, starting at number first.
func fetchPage(ctx context.Context, source Source, city dems.City, first uint64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	page, err := source.CityLog(ctx, city, first, MaxPageBytes)
	switch kind := cluster.KindOf(err); {
	// NotReady and BadRequest are responses, with which the peer says that it can't supply the records. Any other error
	// leaves that open.
	case err != nil && kind != cluster.NotReady && kind != cluster.BadRequest:
		return nil, fmt.Errorf("%w: %w", errInconclusive, err)
	case err != nil:
		return nil, err
	case page.First != first:
		return nil, fmt.Errorf("asked for record %d, got %d", first, page.First)
	case len(page.Records) == 0:
		return nil, fmt.Errorf("the peer has only %d records", page.Total)
	}
	return page.Records, nil
}
