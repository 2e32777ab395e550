package webhook

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Split divides a JSON object into parts of at most size bytes, by distributing the elements of the lists in names. A
// name such as "a.b" means the list b in the nested object a. Each part repeats all other fields, and adds "part" and
// "parts". For example, {"id":7,"a":[x,y,z]} can become {"id":7,"part":1,"parts":2,"a":[x,y]} and
// {"id":7,"part":2,"parts":2,"a":[z]}. A part has at least one element, even if it then exceeds size. Split returns nil
// if there would be only one part.
//
// No part is larger than the first, unless a single element makes it so. A receiver whose size limit admits the first
// part therefore accepts them all.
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

	// There are at most as many parts as elements, which bounds the length of the part numbers.
	digits := len(strconv.Itoa(len(elements)))
	room := size - len(assemble(fixed, lists, nil, len(elements), len(elements)))

	var groups [][]element
	for len(elements) > 0 {
		count, used := fit(elements, room)
		if len(groups) == 0 {
			// Keep the later parts within the size of the first. Allow for their longer numbers, and for fit having
			// counted a comma after the last element of each list.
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

// list is a JSON field whose elements are divided among the parts.
type list struct {
	// opening and closing are the JSON text before and after the array: its name and, for a nested list, the rest of
	// the enclosing object.
	opening []byte
	closing string
	values  []jsontext.Value
}

type element struct {
	list  int // the index of its list
	value jsontext.Value
}

// fit returns how many of the leading elements fit into room bytes, but at least one, and their size with a comma each.
func fit(elements []element, room int) (count, used int) {
	for _, next := range elements {
		if count > 0 && used+len(next.value)+1 > room {
			break
		}
		count, used = count+1, used+len(next.value)+1
	}
	return count, used
}

// takeApart separates object into the lists in names and fixed, the JSON of all other fields, each followed by a comma.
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

// innerList looks for an entry of the form member.list in names, and extracts that list from value, the object in the
// JSON field member.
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
	dst, _ = jsontext.AppendQuote(dst, name) // cannot fail: the decoder rejects invalid UTF-8
	return append(dst, ':')
}
