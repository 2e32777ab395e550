// Package boxoffice tests holds, waiting lists and sales windows on whole clusters in virtual time,
// with clocks that are wrong. It has only tests.
package boxoffice
