// TextKey lets tsc reject a key that the English catalogue lacks.
type TextKey = keyof typeof import('../../internal/language/catalogues/en.json');
