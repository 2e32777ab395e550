// Package domain tests the root package through its exported names. It has no code of its own.
package domain
