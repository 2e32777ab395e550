package webhook

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Split divides a JSON object into parts of at most size bytes. Each part has all members of the object, the
// members "part", from 1, and "parts", and the next elements of the lists with the given names. A part has at
// least one element, whatever its size. A name such as "a.b" stands for the list b of the object a.
// Split returns nil if the object would be a single part.
//
// No part is larger than the first, unless one element makes it so. A receiver that takes the first therefore
// takes them all.
func Split(object []byte, size int, names ...string) ([][]byte, error) {
	fixed, lists, err := takeApart(object, names)
	if err != nil {
		return nil, err
	}

	var elements []element
	for i := range lists {
		for _, value := range lists[i].values {
			elements = append(elements, element{list: i, value: value})
		}
	}

	// Later parts have longer numbers than the first.
	digits := len(strconv.Itoa(len(elements)))
	room := size - len(assemble(fixed, lists, nil, len(elements), len(elements)))

	var groups [][]element
	for len(elements) > 0 {
		count, used := fit(elements, room)
		if len(groups) == 0 {
			room = min(room, used) - digits - len(lists)
		}
		groups, elements = append(groups, elements[:count]), elements[count:]
	}
	if len(groups) < 2 {
		return nil, nil
	}

	parts := make([][]byte, len(groups))
	for i, group := range groups {
		parts[i] = assemble(fixed, lists, group, i+1, len(groups))
	}
	return parts, nil
}

// ListsOver returns the names of the lists of a JSON object that have more than size bytes.
func ListsOver(object []byte, size int) (names []string) {
	var members map[string]jsontext.Value
	if json.Unmarshal(object, &members) != nil {
		return nil
	}

	for name, value := range members {
		if value.Kind() == '[' && len(value) > size {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// list is a member whose elements are divided among the parts.
type list struct {
	// opening and closing stand around the list: its name, and the rest of an object that has it.
	opening []byte
	closing string
	values  []jsontext.Value
}

type element struct {
	list  int // the index of its list
	value jsontext.Value
}

// fit returns how many of the first elements fit into some bytes, at least one, and how many bytes they take.
func fit(elements []element, room int) (count, used int) {
	for _, next := range elements {
		if count > 0 && used+len(next.value)+1 > room {
			break
		}
		count, used = count+1, used+len(next.value)+1
	}
	return count, used
}

// takeApart returns the lists with some names, and the other members as they are, each with a comma after it.
func takeApart(object []byte, names []string) (fixed []byte, lists []list, err error) {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(object))
	if token, err := decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return nil, nil, fmt.Errorf("%.20q is not the start of a JSON object", object)
	}

	for decoder.PeekKind() != '}' {
		token, err := decoder.ReadToken()
		if err != nil {
			return nil, nil, err
		}
		name := token.String()

		if slices.Contains(names, name) && decoder.PeekKind() == '[' {
			values, err := readList(decoder)
			if err != nil {
				return nil, nil, err
			}
			lists = append(lists, list{opening: appendName(nil, name), values: values})
			continue
		}

		value, err := decoder.ReadValue()
		if err != nil {
			return nil, nil, err
		}
		if inner, found := innerList(name, value, names); found {
			lists = append(lists, inner)
			continue
		}
		fixed = append(append(appendName(fixed, name), value...), ',')
	}
	return fixed, lists, nil
}

// innerList returns the list that one of the names names within a member's value.
func innerList(member string, value jsontext.Value, names []string) (_ list, found bool) {
	for _, name := range names {
		inner, isWithin := strings.CutPrefix(name, member+".")
		if !isWithin {
			continue
		}

		if rest, lists, err := takeApart(value, []string{inner}); err == nil && len(lists) == 1 {
			opening := slices.Concat(appendName(nil, member), []byte{'{'}, rest, lists[0].opening)
			return list{opening: opening, closing: "}", values: lists[0].values}, true
		}
	}
	return list{}, false
}

func readList(decoder *jsontext.Decoder) (values []jsontext.Value, err error) {
	if _, err := decoder.ReadToken(); err != nil {
		return nil, err
	}

	for decoder.PeekKind() != ']' {
		value, err := decoder.ReadValue()
		if err != nil {
			return nil, err
		}
		values = append(values, value.Clone())
	}

	_, err = decoder.ReadToken()
	return values, err
}

// assemble returns one part.
func assemble(fixed []byte, lists []list, elements []element, number, total int) []byte {
	part := fmt.Appendf(nil, `{%s"part":%d,"parts":%d`, fixed, number, total)

	for i := range lists {
		part = append(append(append(part, ','), lists[i].opening...), '[')
		for len(elements) > 0 && elements[0].list == i {
			part = append(append(part, elements[0].value...), ',')
			elements = elements[1:]
		}
		part = append(bytes.TrimSuffix(part, []byte{','}), ']')
		part = append(part, lists[i].closing...)
	}
	return append(part, '}')
}

func appendName(dst []byte, name string) []byte {
	dst, _ = jsontext.AppendQuote(dst, name) // the decoder has refused invalid UTF-8
	return append(dst, ':')
}
