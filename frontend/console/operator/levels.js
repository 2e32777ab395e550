// The versions of DEMS that know each feature level.

/** @type {Record<string, string>} the first version of each level; a test compares it with internal/feature */
export const firstVersions = {
  1: '0.1.0', 2: '0.2.0', 3: '0.3.0', 4: '0.4.0', 5: '0.5.0', 6: '0.6.0', 7: '0.7.0', 8: '0.9.0', 9: '0.10.0',
  10: '0.11.0',
};
