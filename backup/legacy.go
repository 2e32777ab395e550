package backup

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/legacy"
)

// convertLegacy checks whether the source has format version 1, which commit 0efb4f2 wrote. If so, it inserts a
// converter, so that r reads a backup of the same state at feature level 1. It must run before anything is read.
func (r *Reader) convertLegacy() error {
	start, err := r.from.Peek(len(legacy.BackupMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read backup: %w", err)
	}
	if string(start) != legacy.BackupMagic {
		return nil
	}

	r.converter = new(converter)
	if err := r.converter.begin(r.from); err != nil {
		return legacyError(err)
	}
	r.from = bufio.NewReaderSize(r.converter, lineBytes)
	return nil
}

// sourceSize returns how many bytes the source had, once it is read to its end.
func (r *Reader) sourceSize() int64 {
	if r.converter != nil {
		return r.converter.from.Size
	}
	return r.size
}

// converter converts a backup of format version 1 while it is read. It converts the whole state first, because the new
// header needs the state's new digest, and then streams the city logs.
type converter struct {
	from      *legacy.Backup
	to        *Writer
	converted bytes.Buffer // the output of c.to that has not been read yet
	err       error        // io.EOF after the end
}

func (c *converter) begin(from io.Reader) (err error) {
	c.from, err = legacy.OpenBackup(from)
	if err != nil {
		return err
	}
	head, err := cluster.Decode(c.from.Head, "its header", headFields)
	if err != nil {
		return legacy.DamageError(err.Error())
	}

	old := fsm.NewLegacy(head.Cities)
	id, err := old.Restore(c.from)
	if errors.Is(err, fsm.ErrSnapshot) {
		return legacy.DamageError("its state: " + err.Error())
	}
	if err != nil {
		return err
	}
	if err := head.Describes(id, old.Logs()); err != nil {
		return err
	}

	state := old.Finish()
	c.to, err = NewWriter(&c.converted, HeadOf(state))
	if err != nil {
		return err
	}
	_, err = state.WriteTo(c.to.State())
	return err
}

// Read implements io.Reader.
func (c *converter) Read(data []byte) (int, error) {
	for c.converted.Len() == 0 {
		if c.err != nil {
			return 0, c.err
		}
		c.err = legacyError(c.convertRecords())
	}
	return c.converted.Read(data)
}

// convertRecords converts the next chunk of records. c.to writes to memory, so it fails only if the records do not
// match the header.
func (c *converter) convertRecords() error {
	var mismatch error
	city, lines, err := c.from.Records()
	switch {
	case err == nil:
		mismatch = c.to.Records(city, lines)
	case errors.Is(err, io.EOF):
		mismatch = c.to.Close()
	}

	if mismatch != nil {
		return legacy.DamageError(mismatch.Error())
	}
	return err
}

// legacyError converts a legacy.DamageError to an error that wraps ErrDamaged, and returns any other err unchanged.
func legacyError(err error) error {
	if damage, ok := errors.AsType[legacy.DamageError](err); ok {
		return damaged("%v (it has version 1 of the format, that of %s)", damage, legacy.Version)
	}
	return err
}
