//go:build linux && machine

package storage

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The disk fills up at each step. The rewrite may fail, but then frees its space, and the log keeps every entry.
func TestRewriteOnAFullDisk(t *testing.T) {
	for i, step := range RewriteSteps {
		t.Run(step, func(t *testing.T) {
			dir := t.TempDir()
			if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=8m"); err != nil {
				t.Skipf("a small disk needs the right to mount: %v", err)
			}
			t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })

			folder, filler := folderToRewrite(t, dir), filepath.Join(dir, "filler")
			err := folder.RewriteLog(t.Context(), rewriteCut, func(at string) {
				if at == step && os.WriteFile(filler, make([]byte, 8<<20), 0o600) == nil {
					t.Error("the disk is not full")
				}
			})
			if i == 0 && err == nil || hasErasedText(t, dir) != (err != nil) {
				t.Errorf("got %v, and the previous file remains: %t", err, hasErasedText(t, dir))
			}

			remove(t, filler)
			must(t, folder.Log.StoreLog(command(201)))
			mustClose(t, folder)
			expectLog(t, dir, 201)
		})
	}
}
