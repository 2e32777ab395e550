package qrencode

import "math/bits"

// symbol has the modules of a ticket's QR code twice, by row and by column. A set bit is a dark module.
type symbol struct {
	rows, columns [ticketWidth]uint32
}

// hasNext has a bit for each module of a line except the last.
const hasNext = 1<<(ticketWidth-1) - 1

func symbolOf(modules [][]int8) (s symbol) {
	for y, row := range modules {
		for x, module := range row {
			s.rows[y] |= uint32(module) << x
			s.columns[x] |= uint32(module) << y
		}
	}
	return s
}

func (s *symbol) module(x, y int) byte { return byte(s.rows[y] >> x & 1) }

// flip inverts the modules that are set in other.
func (s *symbol) flip(other *symbol) {
	for i := range ticketWidth {
		s.rows[i] ^= other.rows[i]
		s.columns[i] ^= other.columns[i]
	}
}

// penalty rates how hard s is to scan, by the four rules with which ISO/IEC 18004 chooses a mask.
func (s *symbol) penalty() (penalty int) {
	dark := 0
	for i := range ticketWidth {
		penalty += runPenalty(s.rows[i]) + runPenalty(s.columns[i])
		penalty += finderPenalty(s.rows[i]) + finderPenalty(s.columns[i])
		if i > 0 {
			penalty += blockPenalty(s.rows[i-1], s.rows[i])
		}
		dark += bits.OnesCount32(s.rows[i])
	}

	// Each full 5% by which the share of dark modules differs from a half costs 10.
	const all = ticketWidth * ticketWidth
	imbalance := max(2*dark-all, all-2*dark)
	return penalty + 10*(10*imbalance/all)
}

// equalsNext returns a bit for each module of line that has the colour of the next one.
func equalsNext(line uint32) uint32 { return ^(line ^ line>>1) & hasNext }

// runPenalty charges 3 for five modules of one colour in a row, and 1 for each additional module.
func runPenalty(line uint32) int {
	equal := equalsNext(line)
	fives := equal & (equal >> 1) & (equal >> 2) & (equal >> 3)
	runs := fives &^ (fives << 1)
	return bits.OnesCount32(fives) + 2*bits.OnesCount32(runs)
}

// blockPenalty charges 3 for each square of four modules of one colour.
func blockPenalty(upper, lower uint32) int {
	return 3 * bits.OnesCount32(equalsNext(upper)&equalsNext(lower)&^(upper^lower))
}

// finderPenalty charges 40 for each sequence 1011101 that has four light modules on either side, because it resembles a
// finder pattern.
func finderPenalty(line uint32) int {
	dark := uint64(line) << 4 // leaves room for the quiet zone
	light := ^dark
	patterns := dark & (light >> 1) & (dark >> 2) & (dark >> 3) & (dark >> 4) & (light >> 5) & (dark >> 6)
	gaps := light & (light >> 1) & (light >> 2) & (light >> 3)
	return 40 * bits.OnesCount64(patterns&(gaps<<4|gaps>>7))
}
