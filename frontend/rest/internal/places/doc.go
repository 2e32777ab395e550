// Package places bounds the requests in progress, in all and for each identity.
//
// It owns the counts of places and of slots for large answers, and cuts off a reader that stalls while others
// wait. Its Pacer makes an identity rest after long work. It never looks into a request, and does not know who gets
// how much room. It starts only timers.
package places
