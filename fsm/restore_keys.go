package fsm

import (
	"fmt"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// readKey reads an idempotency key of the current kind of block into r.
func (in *snapshotReader) readKey(c *cluster.Codec, r *storedKeyRecord) error {
	storedKeyFields(c, r, in.kind)
	if in.kind == keyBlock { // these keys were stored at level 1, which did not record their owners
		return c.Err()
	}

	m := in.machine
	isTooNew := r.owner.IsOwn() && !feature.Has(m.Level(), feature.Catalogue)
	if !isUser(r.owner, m.cities) || isTooNew || r.owner.Compare(in.lastOwner) < 0 {
		return bad("an idempotency key of nobody, or one out of order")
	}

	in.lastOwner = r.owner
	return c.Err() // the key's bytes are parsed again later, without checks, so they must be whole
}

func (in *snapshotReader) takeKey(c *cluster.Codec) error {
	var r storedKeyRecord
	if err := in.readKey(c, &r); err != nil {
		return err
	}
	if err := in.results.check(r.result); err != nil {
		return bad("an idempotency key: %v", err)
	}

	m := in.machine
	_, found := m.keys.find(r.owner, r.name)
	if found || m.keys.count == m.limits.keys || m.keys.bytes > m.limits.keyBytes {
		return bad("an idempotency key too many")
	}
	if m.keys.count == 0 {
		// Seed the indexes with the hash of the snapshot so far. It covers the secret session IDs, so clients cannot
		// choose keys that collide.
		m.keys.prepare(in.hasher.Sum64())
	}
	m.keys.push(r.owner, r.whole, in.kind == refusedKeyBlock)
	return nil
}

// resultChecker checks encoded results, and reuses its memory from one to the next.
type resultChecker struct {
	since  uint64 // checkKeyRecords skips the results that were stored before this time
	reader cluster.Codec
	result dems.Result
}

// check returns the error that cluster.DecodeResult would return for encoded, but allocates less.
func (r *resultChecker) check(encoded []byte) error {
	r.reader, r.result = *cluster.NewReader(encoded), dems.Result{}
	cluster.ResultFields(&r.reader, &r.result)

	if err := r.reader.Finish(); err != nil {
		return fmt.Errorf("result: %w", err)
	}
	return nil
}
