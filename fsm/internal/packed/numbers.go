package packed

// Uint32 and Uint48 are numbers that are aligned to two bytes. So they follow the key of a Map without
// padding.
type (
	Uint32 struct{ high, low uint16 }
	Uint48 struct{ high, middle, low uint16 }
)

// Max48 is the largest Uint48, and the largest key of a Map.
const Max48 = 1<<48 - 1

// NewUint32 packs a number.
func NewUint32(n uint32) Uint32 { return Uint32{uint16(n >> 16), uint16(n)} }

// Value returns the number.
func (n Uint32) Value() uint32 { return uint32(n.high)<<16 | uint32(n.low) }

// NewUint48 packs a number of at most Max48.
func NewUint48(n uint64) Uint48 { return Uint48{uint16(n >> 32), uint16(n >> 16), uint16(n)} }

// Value returns the number.
func (n Uint48) Value() uint64 { return uint64(n.high)<<32 | uint64(n.middle)<<16 | uint64(n.low) }
