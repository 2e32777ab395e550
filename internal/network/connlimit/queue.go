package connlimit

// queue is a list of connections, the oldest first. Unlike container/list, it never allocates. Every request changes
// queues under Limiter.mu, and a goroutine that allocates may have to wait for the garbage collector.
type queue struct {
	front, back *link
	size        int
}

// link is the place of a connection in a queue. The zero value is in none.
type link struct {
	owner          *connection
	queue          *queue
	previous, next *link
}

// first returns the oldest connection, or nil.
func (q *queue) first() *connection {
	if q.front == nil {
		return nil
	}
	return q.front.owner
}

// push appends owner, by means of l, which must be in no queue.
func (q *queue) push(l *link, owner *connection) {
	*l = link{owner: owner, queue: q, previous: q.back}
	if q.back == nil {
		q.front = l
	} else {
		q.back.next = l
	}
	q.back = l
	q.size++
}

// remove takes l out of its queue, if it is in one.
func (l *link) remove() {
	if l.queue == nil {
		return
	}
	if l.previous == nil {
		l.queue.front = l.next
	} else {
		l.previous.next = l.next
	}
	if l.next == nil {
		l.queue.back = l.previous
	} else {
		l.next.previous = l.previous
	}
	l.queue.size--
	*l = link{}
}
