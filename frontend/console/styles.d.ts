// The bundler turns an imported style sheet into its text, with the sheets that it imports in turn.

declare module '*.css' {
  const styles: string;
  export default styles;
}
