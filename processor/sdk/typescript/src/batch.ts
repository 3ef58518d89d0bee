import type { watershed } from "./contract.js";
import { Invalid, judge } from "./errors.js";
import type { Served } from "./function.js";
import type { Column, Kind } from "./kind.js";

type Request = watershed.processor.v1.IMapRequest;
type Response = watershed.processor.v1.IMapResponse;

/** The request doesn't match the function, or is inconsistent. */
export class Misfit extends Error {}

/** Calls a function once for each record of a batch, one call after the other. */
export async function answer(served: Served, request: Request): Promise<Response> {
  const count = request.count ?? 0;
  const columns = served.takes.map(([name, kind], i) => read(name, kind, request.takes?.[i] ?? {}, count));
  const names = served.takes.map(([name]) => name);
  const given: unknown[][] = served.gives.map(() => []);
  const rows = new Array<number>(count).fill(0);
  const refusals: { record: number; reason: string; certain: boolean }[] = [];
  let total = 0;
  for (let record = 0; record < count; record++) {
    try {
      let own = served.call(argument(served, names, columns, record) as never);
      if (isPromise(own)) own = await own;
      if (own === null) continue;
      const list = Array.isArray(own) ? own : [own];
      for (const row of list) append(served, row, given);
      rows[record] = list.length;
      total += list.length;
    } catch (error) {
      for (const column of given) column.length = total; // a record with one bad row gives none
      refusals.push({ record, ...judge(error, request.recorded ?? false) });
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
    if (value === undefined) throw new Invalid(`${name} is beyond 2^53: declare it as bigint`);
    if (value === null && !served.takes[i]?.[1].nullable) {
      throw new Invalid(`${name} is null, and declared as ${served.takes[i]?.[1].name}`);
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

/** Reports whether a function has returned something to wait for. A decorator may hide that it is async. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === "function";
}
