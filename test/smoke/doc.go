// Package smoke has the main tests of real processes, which make test runs. They need no program
// but go and sh, no root and no git history.
package smoke
