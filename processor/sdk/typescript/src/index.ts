/** Functions in TypeScript that Watershed calls. */
export { Invalid, Unavailable } from "./errors.js";
export { type AsyncFold, type Fold, fold } from "./fold.js";
export { type Answer, type Fields, type Options, processor, type Row } from "./function.js";
export { bigint, bool, bytes, float, int, type Kind, nullable, text } from "./kind.js";
export { type Event, Out } from "./out.js";
