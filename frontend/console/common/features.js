// The features that a cluster lacks until its feature level has been raised. internal/feature has the complete table.

/** firstLevels has the first feature level of each feature. */
const firstLevels = {
  erasedWaits: 11,
  keptCapacity: 11,
  movingCloses: 11,
  orderedScans: 11,
  waitingTypes: 11,
};

/**
 * hasFeature reports whether the cluster has a feature. While its level is unknown, it has none.
 * @param {import('./session.js').Session} session
 * @param {keyof typeof firstLevels} feature
 */
export function hasFeature({registry}, feature) {
  return (registry.value?.level ?? 0) >= firstLevels[feature];
}
