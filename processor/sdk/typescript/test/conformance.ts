/** The functions that `watershed processor test` knows the answers of. */
import { setImmediate, setTimeout } from "node:timers/promises";
import {
  bigint,
  bool,
  bytes,
  float,
  fold,
  Invalid,
  int,
  nullable,
  processor,
  text,
  Unavailable,
} from "watershed-processor";

const all = {
  text: nullable(text),
  whole: nullable(bigint),
  real: nullable(float),
  truth: nullable(bool),
  raw: nullable(bytes),
};

processor({ name: "echo", version: 1, takes: all, gives: all }, (record) => record);

processor({ name: "count", version: 2, takes: { upto: int }, gives: { n: int } }, async ({ upto }) => {
  await setImmediate();
  if (upto < 0 || upto > 10_000) throw new RangeError("upto is out of range");
  return Array.from({ length: upto }, (_, n) => ({ n }));
});

processor({ name: "say", version: 1, takes: { line: text }, gives: { line: text } }, ({ line }) => {
  console.log(line);
  return { line };
});

processor({ name: "fail", version: 1, takes: { on: text }, gives: { on: text }, maxBatch: 1000 }, ({ on }) => {
  if (on === "full disk") throw Object.assign(new Error("no space left"), { errno: -28, code: "ENOSPC" });
  if (on === "unavailable") throw new Unavailable("try later");
  if (on === "missing file") throw Object.assign(new Error("missing file"), { errno: -2, code: "ENOENT" });
  if (on === "invalid") throw new Invalid("as told", { cause: new DOMException("", "TimeoutError") });
  if (on === "no end") {
    console.log("begun");
    while (on);
  }
  return { on };
});

fold(
  { name: "script", version: 3, takes: { do: text, n: int }, gives: { what: text, n: float } },
  async (state: { sum?: number; pad?: string; lost?: Date }, { key, time, record, timer, late }, out) => {
    if (record === null) {
      out.give({ what: `timer ${timer}`, n: time });
      if (timer === "loop") out.timer("loop", time);
      if (timer === "twice") out.timer("last", time + 10);
      return;
    }
    const [what, name = ""] = record.do.split(" ");
    const n = record.n;
    if (what === "add" || what === "raise") {
      state.sum = (state.sum ?? 0) + n;
      out.give({ what: "sum", n: state.sum });
    }
    if (what === "raise") {
      out.timer("never", n);
      throw new Error("as told");
    }
    if (what === "set") out.timer(name, n);
    if (what === "cancel") out.cancel(name);
    if (what === "forget") out.forget();
    if (what === "timers") for (let i = 0; i < n; i++) out.timer(`${i}`, time + 1_000_000);
    if (what === "say") out.give({ what: `${key.k}${late ? " late" : ""}`, n: time });
    if (what === "grow") state.pad = "x".repeat(n);
    if (what === "lose") state.lost = new Date(n);
    if (what === "rows") for (let i = 0; i < n; i++) out.give({ what: "", n: 0 });
    if (what === "nan") out.give({ what: "", n: Number.NaN });
    if (what === "sleep") await setTimeout(n);
  },
);
