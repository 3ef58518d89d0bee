import assert from "node:assert/strict";
import { test } from "node:test";
import { type Fold, int } from "watershed-processor";
import { answerFold } from "../dist/step.js";

type State = { sum: number; it: unknown };

/** Folds the events 1 and 2 of one key. */
async function ask(call: Fold<State, { n: typeof int }, { n: typeof int }>) {
  const both = int.write([1, 2]);
  const { gives, warnings } = await answerFold(
    { name: "f", version: 1, maxBatch: 0, takes: [["n", int]], gives: [["n", int]], call },
    { keys: [{ key: "{}", events: 2, end: 10 }], times: both, places: both, takes: [both] },
  );
  return { rows: Array.from(int.read(gives?.[0] ?? {})), warnings: warnings?.map((w) => w.split(/[,:]/)[0]) };
}

test("a fold that returns a promise is waited for", async () => {
  const got = await ask((state, event, out) =>
    Promise.resolve(event.time).then((n) => {
      state.sum = (state.sum ?? 0) + n;
      out.give({ n: state.sum });
    }),
  );
  assert.deepEqual(got, { rows: [1, 3], warnings: [] });
});

test("a result that is ignored, and a promise that nobody waits for, are warned of", async () => {
  assert.deepEqual((await ask((state) => state)).warnings, []);
  assert.deepEqual((await ask((state) => ({ ...state, sum: 1 }))).warnings, ["it returns a value"]);
  const got = await ask((state) => {
    Promise.resolve(1).then((n) => Object.assign(state, { sum: n }));
  });
  assert.deepEqual(got.warnings, ["it starts a promise and does not wait for it"]);
});

test("a state that JSON changes is kept and warned of", async () => {
  for (const [it, warnings] of [
    [{ a: [1, null], b: undefined }, []],
    [new Date(0), ['"it" in the state is a Date']],
    [[new (class Car {})()], ["an item of a list in the state is a Car"]],
    [[undefined], ["an item of a list in the state is undefined"]],
  ]) {
    const got = await ask((state, _, out) => {
      state.it = it;
      out.give({ n: 0 });
    });
    assert.deepEqual(got, { rows: [0, 0], warnings });
  }
});
