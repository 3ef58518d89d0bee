import assert from "node:assert/strict";
import { test } from "node:test";
import { type Answer, type Fields, float, int, nullable, processor, type Row, text } from "watershed-processor";
import { answer, Misfit } from "../dist/batch.js";
import { Broken } from "../dist/errors.js";
import type { Served } from "../dist/function.js";
import type { Kind } from "../dist/kind.js";

const row = { name: nullable(text), size: float };

async function ask<Takes extends Fields>(
  takes: Takes,
  records: Row<Takes>[],
  call: (record: Row<Takes>) => Answer<typeof row> | Promise<Answer<typeof row>>,
) {
  const entries = Object.entries(takes) as [string, Kind<unknown>][];
  const served: Served = { name: "f", version: 1, maxBatch: 0, takes: entries, gives: Object.entries(row), call };
  const columns = entries.map(([name, kind]) => kind.write(records.map((record) => record[name])));
  const response = await answer(served, { count: records.length, takes: columns });
  const [names, sizes] = (response.gives ?? []).map((column, i) => Array.from(served.gives[i]?.[1].read(column) ?? []));
  for (const at of response.gives?.[0]?.nulls ?? []) (names as unknown[])[at] = null;
  return { names, sizes, rows: response.rows, refusals: response.refusals?.map((r) => [r.record, r.reason]) };
}

test("a function stays a plain one", () => {
  const double = processor({ name: "double", version: 1, takes: { n: int }, gives: { n: int } }, ({ n }) => ({
    n: 2 * n,
  }));
  assert.deepEqual(double({ n: 2 }), { n: 4 });
});

test("null filters, a list gives several rows, an error refuses", async () => {
  const got = await ask({ n: int }, [{ n: 2 }, { n: 0 }, { n: -1 }, { n: 1 }], ({ n }) => {
    if (n < 0) throw new RangeError("below 0");
    return n === 0 ? null : Array.from({ length: n }, (_, i) => ({ name: null, size: i }));
  });
  assert.deepEqual(got, {
    names: [null, null, null],
    sizes: [0, 1, 0],
    rows: [2, 0, 0, 1],
    refusals: [[2, "RangeError: below 0"]],
  });
});

test("a record with one bad row gives none, whatever stands beside it", async () => {
  const got = await ask({ n: int }, [{ n: 1 }, { n: 2 }, { n: 3 }], ({ n }) => [
    { name: "good", size: 1 },
    { name: "\ud800".slice(n === 2 ? 0 : 1), size: 1 },
  ]);
  assert.deepEqual(got.rows, [2, 0, 2]);
  assert.deepEqual(got.names, ["good", "", "good", ""]);
  assert.deepEqual(got.refusals, [[1, 'TypeError: name: "\\ud800" is no text']]);
});

test("errors of the machine are no answer", async () => {
  const fail = (cause: object) => () => {
    throw new Error("lookup", { cause: Object.assign(new Error("x"), cause) });
  };
  await assert.rejects(() => ask({ n: int }, [{ n: 1 }], fail({ errno: -111 })), Broken);
  await assert.rejects(() => ask({ n: int }, [{ n: 1 }], fail({ name: "TimeoutError" })), Broken);
  const got = await ask({ n: int }, [{ n: 1 }], fail({ errno: -22 }));
  assert.deepEqual(got.refusals, [[0, "Error: lookup (from Error: x)"]]);
});

test("columns must fit", async () => {
  const served: Served = {
    name: "f",
    version: 1,
    maxBatch: 0,
    takes: [["n", int]],
    gives: [["n", int]],
    call: () => null,
  };
  await assert.rejects(() => answer(served, { count: 2, takes: [int.write([1])] }), Misfit);
  await assert.rejects(() => answer(served, { count: 1, takes: [{ ...int.write([1]), nulls: [1] }] }), Misfit);
});

test("what can't be served is said", () => {
  const call = () => null;
  const good = { name: "f", version: 1, takes: { n: int }, gives: { n: int } };
  assert.throws(() => processor({ ...good, name: "a.b" }, call), /a name is of letters/);
  assert.throws(() => processor({ ...good, version: 0 }, call), /version 0: want 1 to 65535/);
  assert.throws(() => processor({ ...good, takes: {} }, call), /need a field each/);
  // @ts-expect-error: the types refuse it too
  assert.throws(() => processor(good, function* () {}), /without yield/);
});

test("an async function is awaited, and what it throws is named", async () => {
  class PoolError extends Error {}
  const got = await ask({ n: int }, [{ n: 0 }, { n: 1 }, { n: 2 }], async ({ n }) => {
    await null;
    if (n < 2) throw [new PoolError("is\n  closed"), { status: 503 }][n];
    return { name: "a", size: n };
  });
  assert.deepEqual(got.sizes, [2]);
  assert.deepEqual(got.refusals, [
    [0, "PoolError: is closed"],
    [1, "{ status: 503 }"],
  ]);
});
