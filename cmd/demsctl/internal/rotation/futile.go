package rotation

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"dems/internal/wait"
)

// Deleting a backup frees no space while a snapshot of the file system holds it. Nothing shows that beforehand, so the
// first deletion is the test.

const (
	// freeingTimeout is how long a file system may take to show the space of a deleted file. Some free it only with their
	// next commit.
	freeingTimeout  = 35 * time.Second
	freeingInterval = 100 * time.Millisecond
	// A deletion counts if it frees one part in leastFreedShare of the file, which a file system may have compressed. Less
	// than that is the noise of other programs.
	leastFreedShare = 16

	// futileMark is an empty file in the folder, whose time is that of the last deletion that freed nothing.
	futileMark = ".dems-deleting-freed-nothing"
	// futilePause is how long no backup is deleted to make room after such a deletion. The pause is limited because
	// snapshots expire, and because another writer may have taken the space at just that moment. While the file system
	// stays full, one backup is therefore deleted in vain after each pause.
	futilePause = 24 * time.Hour
)

// removeForRoom deletes chosen in order, and stops at the first that frees no space.
func (r *Rotation) removeForRoom(ctx context.Context, chosen []*file) (isMade bool, err error) {
	for _, f := range chosen {
		if r.isDeletingFutile() {
			return false, nil
		}

		before := r.space(r.Dir)
		r.hasLost = r.hasLost || f.worth != surplus
		if err := f.remove(); err != nil {
			return false, err
		}
		if f.bytes == 0 || r.awaitFreeing(ctx, before, f.bytes/leastFreedShare+1) {
			continue
		}

		if ctx.Err() == nil {
			r.noteFutile()
		}
		return false, ctx.Err()
	}
	return true, nil
}

// awaitFreeing reports whether the unused space grows by least bytes within freeingTimeout. It compares each
// measurement with the previous one, because a node keeps filling the disk meanwhile.
func (r *Rotation) awaitFreeing(ctx context.Context, previous space, least uint64) bool {
	for deadline := time.Now().Add(freeingTimeout); ; {
		current := r.space(r.Dir)
		if current.unused >= previous.unused+least {
			return true
		}
		if time.Now().After(deadline) || !wait.For(ctx, freeingInterval) {
			return false
		}
		previous = current
	}
}

// noteFutile starts the futilePause.
func (r *Rotation) noteFutile() {
	r.isFutile = true

	// If the disk is too full even for an empty file, the next rotation repeats the test.
	path := filepath.Join(r.Dir, futileMark)
	if os.WriteFile(path, nil, 0o600) == nil {
		_ = os.Chtimes(path, time.Time{}, time.Now()) // a network file system has a clock of its own
	}
}

// isDeletingFutile reports whether the futilePause lasts.
func (r *Rotation) isDeletingFutile() bool {
	info, err := os.Stat(filepath.Join(r.Dir, futileMark))
	return r.isFutile || err == nil && time.Since(info.ModTime()).Abs() < futilePause
}
