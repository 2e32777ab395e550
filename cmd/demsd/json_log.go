package main

import (
	"context"
	"encoding"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
)

// jsonLog wraps slog's JSON handler, and makes the keys of each line unique. Duplicate keys are harmless in text, but a
// log collector keeps only one of them, or rejects the line. A repeated key therefore gets a number. For example, a
// cluster's feature level is logged as "level2", because "level" is the line's severity.
type jsonLog struct {
	slog.Handler
	keys []string // the keys that every line of this handler already has
}

func newJSONLog(to io.Writer, options *slog.HandlerOptions) slog.Handler {
	return &jsonLog{slog.NewJSONHandler(to, options), []string{slog.TimeKey, slog.LevelKey, slog.MessageKey}}
}

func (l *jsonLog) WithAttrs(attributes []slog.Attr) slog.Handler {
	keys, attributes := slices.Clone(l.keys), slices.Clone(attributes)
	for i := range attributes {
		attributes[i] = forJSON(attributes[i], keys)
		keys = append(keys, attributes[i].Key)
	}
	return &jsonLog{l.Handler.WithAttrs(attributes), keys}
}

func (l *jsonLog) WithGroup(name string) slog.Handler {
	return &jsonLog{Handler: l.Handler.WithGroup(name)}
}

func (l *jsonLog) Handle(ctx context.Context, record slog.Record) error {
	const usual = 16 // up to this many attributes fit on the stack
	keys, attributes := append(make([]string, 0, usual), l.keys...), make([]slog.Attr, 0, usual)
	record.Attrs(func(attribute slog.Attr) bool {
		attribute = forJSON(attribute, keys)
		keys, attributes = append(keys, attribute.Key), append(attributes, attribute)
		return true
	})

	line := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	line.AddAttrs(attributes...)
	return l.Handler.Handle(ctx, line)
}

// forJSON returns attribute with a key that is not in taken. It also converts values such as addresses and IDs to their
// usual text form, because JSON would otherwise show the fields of their Go types.
func forJSON(attribute slog.Attr, taken []string) slog.Attr {
	for key, number := attribute.Key, 2; slices.Contains(taken, attribute.Key); number++ {
		attribute.Key = key + strconv.Itoa(number)
	}

	attribute.Value = attribute.Value.Resolve()
	if attribute.Value.Kind() != slog.KindAny {
		return attribute
	}
	switch value := attribute.Value.Any().(type) {
	case nil, encoding.TextMarshaler:
	case []byte:
		attribute.Value = slog.StringValue(string(value))
	default:
		attribute.Value = slog.StringValue(fmt.Sprintf("%+v", value))
	}
	return attribute
}
