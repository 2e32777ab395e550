package ratelimit

import (
	"slices"
	"time"
)

// Allowance is what a Limiter allows one name.
type Allowance struct {
	Limiter *Limiter
	Name    string
}

// For returns the allowance of name.
func (l *Limiter) For(name string) Allowance { return Allowance{l, name} }

// Allows is Limiter.Allows for a.
func (a Allowance) Allows() bool { return a.Limiter.Allows(a.Name) }

// Drain is Limiter.Drain for a.
func (a Allowance) Drain() (isAllowed bool) { return a.Limiter.Drain(a.Name) }

// Allowances are limits that all apply to the same uses, such as that of an account and that of its mailbox.
type Allowances []Allowance

// Take counts uses towards all allowances, and returns 0. If one has no room, it counts nothing, and returns how long
// that one has to wait.
func (all Allowances) Take(uses int) (wait time.Duration) {
	for i, a := range all {
		if wait := a.Limiter.take(a.Name, uses); wait > 0 {
			all[:i].Refund(uses)
			return wait
		}
	}
	return 0
}

// Allow reports whether all allowances have room for one use, and counts nothing.
func (all Allowances) Allow() bool {
	return !slices.ContainsFunc(all, func(a Allowance) bool { return !a.Allows() })
}

// Refund undoes a Take that was allowed.
func (all Allowances) Refund(uses int) { all.Charge(-uses) }

// Charge counts uses that have already happened, even beyond the limits.
func (all Allowances) Charge(uses int) {
	for _, a := range all {
		a.Limiter.add(a.Name, uses)
	}
}

// IsOverdrawn reports whether Charge has taken one of the allowances beyond its limit.
func (all Allowances) IsOverdrawn() bool {
	for _, a := range all {
		if a.Limiter.waitFor(a.Name, 0) > 0 {
			return true
		}
	}
	return false
}

// Refusal is the error for a request beyond a limit.
type Refusal struct {
	Err  error         // has the code and the message for the client
	Wait time.Duration // until the request would be allowed
}

func (r *Refusal) Error() string { return r.Err.Error() }
func (r *Refusal) Unwrap() error { return r.Err }
