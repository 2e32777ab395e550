// Package machine has the tests that need root or programs of the machine: disks, power cuts,
// nginx, containers and the Debian package.
package machine
