package fsm

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"testing"

	"dems"

	"github.com/klauspost/compress/zstd"
)

func randomUUID() string {
	var id [16]byte
	rand.Read(id[:])
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// BenchmarkSealedBytes reports the compressed size of an operation. Random customers book random events
// under random keys, in small batches and at irregular times.
func BenchmarkSealedBytes(b *testing.B) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		b.Fatal(err)
	}

	for name, newKey := range map[string]func() string{"uuid": randomUUID, "base32": rand.Text} {
		b.Run(name, func(b *testing.B) {
			m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
			w.level2 = true
			w.open(b, m, millionBookings)

			var raw, packed, records, now int
			for records < max(b.N, 50_000) { // enough to seal several segments
				commands := make([]dems.Command, 1+mathrand.IntN(4))
				for i := range commands {
					now += mathrand.IntN(200) // milliseconds
					commands[i] = w.command(mathrand.IntN(millionBookings))
					commands[i].Key, commands[i].Time = newKey(), workloadTime(now)
				}

				index, data := w.entry(commands)
				for _, sealed := range mustApply(b, m, index, data).Sealed {
					if sealed.Number > 2 { // skip the segments with the addEvent commands of the setup
						raw, records = raw+len(sealed.Facts), records+int(sealed.Records)
						packed += len(encoder.EncodeAll(sealed.Facts, nil))
					}
				}
			}
			b.ReportMetric(float64(packed)/float64(records), "bytes/operation")
			b.ReportMetric(float64(raw)/float64(records), "raw-bytes/operation")
		})
	}
}
