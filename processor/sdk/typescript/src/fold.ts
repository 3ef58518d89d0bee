import { declared, type Fields, type Options, type Row, type Served } from "./function.js";
import { bytes } from "./kind.js";
import type { Event, Out } from "./out.js";
import { beginFold } from "./server.js";

/** A fold. Its state is an object that is empty at first, is changed in place, and is kept as JSON after every call. */
export type Fold<State, Takes extends Fields, Gives extends Fields> = (
  state: Partial<State>,
  event: Event<Row<Takes>>,
  out: Out<Row<Gives>>,
) => void;

/** A fold that waits for something. Its call ends when the promise settles. */
export type AsyncFold<State, Takes extends Fields, Gives extends Fields> = (
  ...taken: Parameters<Fold<State, Takes, Gives>>
) => Promise<void>;

/** Lets jobs name a fold, and returns it unchanged. Raise the version when it can't continue from older states. */
export function fold<State extends object, Takes extends Fields, Gives extends Fields>(
  options: Omit<Options<Takes, Gives>, "maxBatch">,
  call: AsyncFold<State, Takes, Gives>,
): AsyncFold<State, Takes, Gives>;
export function fold<State extends object, Takes extends Fields, Gives extends Fields>(
  options: Omit<Options<Takes, Gives>, "maxBatch">,
  call: Fold<State, Takes, Gives>,
): Fold<State, Takes, Gives>;
export function fold(options: Options<Fields, Fields>, call: Served["call"]): Served["call"] {
  const served = declared(options, call);
  if ([...served.takes, ...served.gives].some(([, kind]) => kind.type === bytes.type)) {
    throw new TypeError(`fold ${served.name}: its events and rows hold no bytes`);
  }
  beginFold(served);
  return call;
}
