import type { Kind } from "./kind.js";
import { begin } from "./server.js";

/** Names of fields, with their kinds. */
export type Fields = Record<string, Kind<unknown>>;

/** An object with a value for each field. */
export type Row<F extends Fields> = { [Name in keyof F]: F[Name] extends Kind<infer T> ? T : never };

export interface Options<Takes extends Fields, Gives extends Fields> {
  /** The function's name in jobs, after the file's name. */
  name: string;
  /** 1 to 65535. Raise the version whenever the function would answer differently than before. */
  version: number;
  takes: Takes;
  gives: Gives;
  /** How many records a batch may have at most. */
  maxBatch?: number;
}

/** What a function may answer: null filters the record, a list gives several rows. */
export type Answer<Gives extends Fields> = Row<Gives> | Row<Gives>[] | null;

/** A function that jobs can name, as the server sees it. */
export interface Served {
  name: string;
  version: number;
  maxBatch: number;
  takes: [string, Kind<unknown>][];
  gives: [string, Kind<unknown>][];
  call: (...taken: never[]) => unknown;
}

/**
 * Lets jobs name a function, and returns it unchanged. When a node starts the program, it serves all functions
 * declared this way: there is nothing else to call.
 */
export function processor<Takes extends Fields, Gives extends Fields>(
  options: Options<Takes, Gives>,
  call: (record: Row<Takes>) => Answer<Gives>,
): (record: Row<Takes>) => Answer<Gives>;
/** A pipe's function may be async. Each call ends before the next record's begins. */
export function processor<Takes extends Fields, Gives extends Fields>(
  options: Options<Takes, Gives>,
  call: (record: Row<Takes>) => PromiseLike<Answer<Gives>> | Answer<Gives>,
): (record: Row<Takes>) => PromiseLike<Answer<Gives>> | Answer<Gives>;
export function processor(options: Options<Fields, Fields>, call: Served["call"]): Served["call"] {
  begin(declared(options, call));
  return call;
}

/** Checks the declaration of a function or a fold. */
export function declared(options: Options<Fields, Fields>, call: Served["call"]): Served {
  const { name, version, maxBatch = 0 } = options;
  const takes = Object.entries(options.takes);
  const gives = Object.entries(options.gives);
  const fail = (what: string) => {
    throw new TypeError(`processor ${name}: ${what}`);
  };
  if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) fail("a name is of letters, digits and _");
  if (!Number.isInteger(version) || version < 1 || version > 65535) fail(`version ${version}: want 1 to 65535`);
  if (!Number.isInteger(maxBatch) || maxBatch < 0) fail(`maxBatch ${maxBatch}: want a number of records, or 0`);
  if (takes.length === 0 || gives.length === 0) fail("takes and gives need a field each");
  if (call.constructor.name.endsWith("GeneratorFunction")) fail("must be a function without yield");
  return { name, version, maxBatch, takes, gives, call };
}
