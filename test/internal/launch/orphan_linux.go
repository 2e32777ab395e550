package launch

import "syscall"

// EndedBy returns the attributes of a process that gets a signal when this one dies.
func EndedBy(signal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: signal}
}
