// console.go makes this module of hall.css and common/hall.css.

declare const styles: string;
export default styles;
