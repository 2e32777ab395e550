package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// AppendRecord appends the line that a city log has for an operation: a JSON object and a line feed. Equal commands and
// results give equal bytes. It is used for reads, too. The field "seq" is result.Sequence. Malformed parameters are
// left out; they occur only in commands that were rejected for their syntax.
func AppendRecord(dst []byte, command *dems.Command, result *dems.Result) []byte {
	if hasLevel1Sentence(command, result.Code) {
		return cluster.AppendWordedRecord(dst, command, result, appendLevel1Text)
	}
	return cluster.AppendOperationRecord(dst, command, result)
}

// hasLevel1Sentence reports whether code is a rejection that a cluster at feature level 1 can return for command. Level
// 1 hashes the text of its logs, so their wording is frozen (see city_log_sentences.go). AppendRecord isn't told the
// cluster's level, so it uses that wording for every rejection that could come from level 1.
func hasLevel1Sentence(command *dems.Command, code dems.Code) bool {
	return int(code) < len(level1Advice) && level1Advice[code] != "" && !feature.Has(command.Level(), feature.History)
}

// RecordCities appends the cities whose logs have a record of a command: the user's and those of
// the events that the command names, each once. A request rejected for its syntax is recorded in the
// user's city only, or nowhere if the user is invalid. code is the result's.
func RecordCities(dst []dems.City, cities dems.Cities, command *dems.Command, code dems.Code) []dems.City {
	if !isUser(command.By, cities) {
		return dst
	}
	return cluster.AppendOperationCities(dst, command, code)
}

func isUser(user dems.UserID, cities dems.Cities) bool { return user.Valid() && cities.Has(user.City) }
