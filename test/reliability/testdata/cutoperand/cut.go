// Package cutoperand has a comparison that Go 1.27 miscompiles for amd64.
package cutoperand

// Fits should be true for a negative number of wanted seats, if isOpen is.
func Fits(wanted *int, capacity, taken uint32, isOpen func() bool) bool {
	hasRoom := *wanted <= int(capacity-taken)
	if !isOpen() || !hasRoom {
		return false
	}
	return isOpen()
}
