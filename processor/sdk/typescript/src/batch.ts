import { constants } from "node:os";
import type { watershed } from "./contract.js";
import type { Served } from "./function.js";
import type { Column, Kind } from "./kind.js";

type Request = watershed.processor.v1.IMapRequest;
type Response = watershed.processor.v1.IMapResponse;

/** The request doesn't match the function, or is inconsistent. */
export class Misfit extends Error {}

/** An error caused by this machine, not by the record: the process exits without answering. */
export class Broken extends Error {}

/** Calls a function once for each record of a batch. */
export function answer(served: Served, request: Request): Response {
  const count = request.count ?? 0;
  const columns = served.takes.map(([name, kind], i) => read(name, kind, request.takes?.[i] ?? {}, count));
  const names = served.takes.map(([name]) => name);
  const given: unknown[][] = served.gives.map(() => []);
  const rows = new Array<number>(count).fill(0);
  const refusals: { record: number; reason: string }[] = [];
  let total = 0;
  for (let record = 0; record < count; record++) {
    try {
      const own = served.call(argument(served, names, columns, record) as never);
      if (own === null) continue;
      const list = Array.isArray(own) ? own : [own];
      for (const row of list) append(served, row, given);
      rows[record] = list.length;
      total += list.length;
    } catch (error) {
      if (ofMachine(error)) throw new Broken("", { cause: error });
      for (const column of given) column.length = total; // a record with one bad row gives none
      refusals.push({ record, reason: short(String(error)) });
    }
  }
  return { count, gives: served.gives.map(([, kind], i) => write(kind, given[i] as unknown[])), rows, refusals };
}

export function read(name: string, kind: Kind<unknown>, column: Column, count: number): ArrayLike<unknown> {
  const values = kind.read(column);
  if (values.length !== count)
    throw new Misfit(`${name}: ${values.length} values of ${kind.name} for ${count} records`);
  if (!column.nulls?.length) return values;
  const out = Array.from(values);
  for (const record of column.nulls) {
    if (record >= count) throw new Misfit(`${name}: a null at ${record} of ${count} records`);
    out[record] = null;
  }
  return out;
}

/** Makes the object that a function is called with. */
export function argument(served: Served, names: string[], columns: ArrayLike<unknown>[], record: number): object {
  const out: Record<string, unknown> = {};
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    const value = columns[i]?.[record];
    if (value === undefined) throw new RangeError(`${name} is beyond 2^53: declare it as bigint`);
    if (value === null && !served.takes[i]?.[1].nullable) {
      throw new TypeError(`${name} is null, and declared as ${served.takes[i]?.[1].name}`);
    }
    out[name] = value;
  }
  return out;
}

export function append(served: Served, row: Record<string, unknown>, given: unknown[][]): void {
  if (typeof row !== "object" || row === null || row instanceof Promise) {
    throw new TypeError(`gave ${show(row)}, which is no row: want an object, a list of them, or null`);
  }
  for (let i = 0; i < given.length; i++) {
    const [name, kind] = served.gives[i] as [string, Kind<unknown>];
    const value = row[name];
    if (!kind.is(value) && !(value === null && kind.nullable)) {
      throw new TypeError(`${name}: ${show(value)} is no ${kind.name}`);
    }
    (given[i] as unknown[]).push(value);
  }
}

export function write(kind: Kind<unknown>, values: unknown[]): Column {
  if (!kind.nullable) return kind.write(values);
  const nulls: number[] = [];
  for (let row = 0; row < values.length; row++) {
    if (values[row] === null) {
      nulls.push(row);
      values[row] = kind.zero;
    }
  }
  return { ...kind.write(values), nulls };
}

function show(value: unknown): string {
  const shown = typeof value === "string" ? JSON.stringify(value) : String(value);
  return shown.length <= 60 ? shown : `${shown.slice(0, 60)}...`;
}

const ofData = new Set([-constants.errno.EOVERFLOW, -constants.errno.EINVAL]);

/** Reports whether an error, or one of its causes, is specific to this machine, so another might answer. */
export function ofMachine(error: unknown): boolean {
  for (let cause = error, i = 0; cause instanceof Error && i < 100; cause = cause.cause, i++) {
    const { errno, name, message } = cause as NodeJS.ErrnoException;
    if (typeof errno === "number" && !ofData.has(errno)) return true;
    if (name === "TimeoutError" || name === "AbortError" || message === "Array buffer allocation failed") return true;
  }
  return false;
}

/** Truncates a reason to the 200 bytes that are kept. */
export function short(reason: string): string {
  const bytes = Buffer.from(reason);
  return bytes.length <= 200 ? reason : bytes.toString("utf8", 0, 200).replace(/\uFFFD$/, "");
}
