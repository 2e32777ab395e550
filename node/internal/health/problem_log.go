package health

import (
	"log/slog"
	"slices"

	"dems/cluster"
	"dems/internal/program/condition"
)

// problemLog logs when a problem begins, that it lasts, and when it clears. It is not safe for concurrent use.
type problemLog struct {
	logger *slog.Logger
	codes  map[cluster.ProblemCode]*loggedProblem
}

type loggedProblem struct {
	condition.Condition
	isPresent bool
}

// note takes the node's current problems.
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

// isAdvanceNotice reports whether a problem lasts for weeks before anything fails. It is not repeated every minute.
func isAdvanceNotice(code cluster.ProblemCode) bool {
	return code == cluster.CAExpiring || code == cluster.CertificateEnding
}

// levelOf returns slog.LevelError for the problem after which a restart would lose data.
func levelOf(code cluster.ProblemCode) slog.Level {
	if code == cluster.DataDeleted {
		return slog.LevelError
	}
	return slog.LevelWarn
}
