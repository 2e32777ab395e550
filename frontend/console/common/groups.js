// Grouping, which older browsers do not have.

/**
 * groupBy returns a list of values for each key, in the order in which the keys first occur.
 * @template T
 * @param {T[]} values
 * @param {(value: T) => string} keyFor
 * @returns {T[][]}
 */
export function groupBy(values, keyFor) {
  /** @type {Map<string, T[]>} */
  const groups = new Map();
  for (const value of values) {
    const group = groups.get(keyFor(value)) ?? [];
    group.push(value);
    groups.set(keyFor(value), group);
  }
  return [...groups.values()];
}
