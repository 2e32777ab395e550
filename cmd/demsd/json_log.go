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

// jsonLog is slog's JSON handler for lines that were written with text in mind. A collector keeps only one of two equal
// keys, or refuses the line. So a key that is repeated, such as a cluster's level beside the line's, gets a number.
type jsonLog struct {
	slog.Handler
	keys []string // that every line has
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
	const usual = 16 // so many need no allocation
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

// forJSON returns attribute with a key that is not taken. Addresses, IDs and the like become the text that people know,
// and not the fields of their Go type.
func forJSON(attribute slog.Attr, taken []string) slog.Attr {
	for key, number := attribute.Key, 2; slices.Contains(taken, attribute.Key); number++ {
		attribute.Key = key + strconv.Itoa(number)
	}

	if attribute.Value = attribute.Value.Resolve(); attribute.Value.Kind() != slog.KindAny {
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
