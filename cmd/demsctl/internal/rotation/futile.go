package rotation

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"dems/internal/wait"
)

// Deleting a backup frees no space while a file system snapshot contains it. That cannot be detected in advance, so
// each deletion is measured, and a futile one stops the deleting before more backups are lost for nothing.

const (
	// freeingTimeout is how long a file system may take to show the space of a deleted file. Some free it only with their
	// next commit.
	freeingTimeout  = 35 * time.Second
	freeingInterval = 100 * time.Millisecond
	// A deletion counts as successful if it frees more than 1/leastFreedShare of the file's size. The fraction allows
	// for file systems that compress. Anything less could be caused by other programs.
	leastFreedShare = 16

	// futileMark is an empty file in the backup directory. Its modification time is that of the last futile deletion.
	futileMark = ".dems-deleting-freed-nothing"
	// futilePause is how long no backup is deleted to make room after such a deletion. The pause is limited because
	// snapshots expire, and because another writer may have taken the space at just that moment. While the file system
	// stays full, one backup is therefore deleted in vain after each pause.
	futilePause = 24 * time.Hour
)

// removeForRoom deletes the backups in chosen, in order, and stops at the first deletion that frees no space. isMade
// reports whether it got through all of them.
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
		_ = os.Chtimes(path, time.Time{}, time.Now()) // use this machine's clock, not a file server's
	}
}

// isDeletingFutile reports whether a deletion freed no space, in this rotation or within the last futilePause.
func (r *Rotation) isDeletingFutile() bool {
	info, err := os.Stat(filepath.Join(r.Dir, futileMark))
	return r.isFutile || err == nil && time.Since(info.ModTime()).Abs() < futilePause
}
