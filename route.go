package dems

import "strings"

// Places says where an HTTP request has the parameters of an operation.
type Places struct {
	Path, Query, Body ParameterSet
	Header            ParameterSet // see Precondition.Headers
}

// route is a path template, taken apart once so that requests need not search it.
type route struct {
	segments []segment
	places   Places
}

// segment is the part of a path after a slash: a parameter, or else fixed text.
type segment struct {
	parameter Parameter
	text      string
}

var routes = func() (all [opCount]route) {
	for _, op := range Ops() {
		all[op] = parseRoute(op.description())
	}
	return all
}()

func parseRoute(d *Description) route {
	var r route
	for _, text := range strings.Split(d.Path, "/")[1:] {
		next := segment{text: text}
		for p := range d.Parameters.All() {
			if text == "{"+p.String()+"}" {
				next = segment{parameter: p}
				r.places.Path = r.places.Path.With(p)
			}
		}
		r.segments = append(r.segments, next)
	}

	r.places.Header = d.Parameters & PreconditionParameters

	others := d.Parameters &^ r.places.Path &^ r.places.Header
	if d.Method == "PUT" || d.Method == "POST" {
		r.places.Body = others
	} else {
		r.places.Query = others
	}
	return r
}

func (o Op) route() *route {
	if !o.Valid() {
		return &routes[0]
	}
	return &routes[o]
}

// Places returns where an HTTP request has the parameters of the operation.
func (o Op) Places() Places { return o.route().places }

// Target returns the path and the query of the HTTP request for a command that
// Cities.CheckParameters accepts. It returns "" for an operation that does not exist.
func (c *Command) Target() string {
	r := c.Op.route()
	target := make([]byte, 0, 128)

	for _, s := range r.segments {
		target = append(target, '/')
		if s.parameter != 0 {
			target = c.appendValue(target, s.parameter)
		} else {
			target = append(target, s.text...)
		}
	}

	separator := byte('?')
	for p := range r.places.Query.All() {
		value := c.appendValue(make([]byte, 0, 32), p)
		if len(value) == 0 {
			continue
		}

		target = append(target, separator)
		target = append(target, p.String()...)
		target = append(target, '=')
		target = append(target, value...)
		separator = '&'
	}
	return string(target)
}
