//go:build !linux

package launch

import "syscall"

// EndedBy returns no attributes: only Linux signals the death of a parent.
func EndedBy(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
