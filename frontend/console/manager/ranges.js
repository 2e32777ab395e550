// Lists of seat numbers in which a range, such as Stalls/A/1-9, stands for several seats.

import {labelsOf, split} from '../common/hall.js';

/**
 * expanded returns the names that names and ranges stand for.
 * @param {string[]} ranges
 */
export function expanded(ranges) {
  return ranges.map(split).flatMap(([row, item]) => labelsOf(item).map((label) => row + label));
}

/**
 * asRanges is the reverse of expanded. It makes whole rows short enough for a request.
 * @param {Set<string>} names
 */
export function asRanges(names) {
  return [...names].flatMap((name) => {
    const [row, label] = split(name);
    if (!/^(0|[1-9]\d{0,8})$/.test(label)) {
      return [name];
    }

    const first = Number(label);
    if (first > 0 && names.has(row + (first - 1))) {
      return [];
    }
    let last = first;
    while (names.has(row + (last + 1))) {
      last++;
    }
    return [last > first ? `${name}-${last}` : name];
  });
}
