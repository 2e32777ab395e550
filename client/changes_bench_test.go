package client

import "testing"

// BenchmarkChange reads and writes the two changes that fill a feed.
func BenchmarkChange(b *testing.B) {
	const (
		head = `{"id":"812.3","time":"2031-05-10T19:30:00.123Z","by":"TORS:web","key":"k-812","customerID":"TORC:ann",`
		item = `{"eventType":"play","eventID":"TOR:lear","seats":2`
	)
	for name, text := range map[string]string{
		"booking": head + `"op":"bookEvent","eventID":"TORM100531","eventType":"seminar","seats":1,"ticket":7,"outcome":"booked"}`,
		"order": head + `"op":"putOrder","orderID":"a","items":[` + item + `}],"outcome":"booked","order":{"orderID":"a",` +
			`"customerID":"TORC:ann","state":"booked","items":[` + item + `,"tickets":[{"ticket":7},{"ticket":8}]}],"revision":5}}`,
	} {
		line := []byte(text)
		change, unknown, err := ReadChange(line)
		if err != nil || unknown != nil {
			b.Fatal(unknown, err)
		}

		b.Run("read/"+name, func(b *testing.B) {
			for b.Loop() {
				_, _ = ParseChange(line)
			}
		})
		b.Run("write/"+name, func(b *testing.B) {
			var written []byte
			for b.Loop() {
				own := change
				written = own.AppendJSON(written[:0], nil)
			}
		})
	}
}
