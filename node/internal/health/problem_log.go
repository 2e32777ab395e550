package health

import (
	"log/slog"
	"slices"

	"dems/cluster"
	"dems/internal/program/condition"
)

// problemLog logs when a problem begins, repeats that while it lasts, and logs when it clears. It is not safe for
// concurrent use.
type problemLog struct {
	logger *slog.Logger
	codes  map[cluster.ProblemCode]*loggedProblem
}

type loggedProblem struct {
	condition.Condition
	isPresent bool
}

// note logs problems, the node's current problems, and logs which of the earlier ones have cleared.
func (l *problemLog) note(problems []cluster.Problem) {
	if l.codes == nil {
		l.codes = make(map[cluster.ProblemCode]*loggedProblem)
	}

	for _, problem := range problems {
		logged := l.codes[problem.Code]
		if logged == nil {
			logged = new(loggedProblem)
			l.codes[problem.Code] = logged
		}

		if !logged.isPresent || !isAdvanceNotice(problem.Code) {
			logged.Report(l.logger, levelOf(problem.Code), "the node has a problem", "code", problem.Code, "detail", problem.Detail)
		}
		logged.isPresent = true
	}

	for code, logged := range l.codes {
		if !slices.ContainsFunc(problems, func(problem cluster.Problem) bool { return problem.Code == code }) {
			logged.Clear(l.logger, "the node's problem has cleared", "code", code)
			logged.isPresent = false
		}
	}
}

// isAdvanceNotice reports whether code is a warning that comes weeks before anything fails. Such a problem is logged
// once, instead of every minute.
func isAdvanceNotice(code cluster.ProblemCode) bool {
	return code == cluster.CAExpiring || code == cluster.CertificateEnding
}

// levelOf returns the log level for code. Only DataDeleted is an error, because a restart could then lose data.
func levelOf(code cluster.ProblemCode) slog.Level {
	if code == cluster.DataDeleted {
		return slog.LevelError
	}
	return slog.LevelWarn
}
