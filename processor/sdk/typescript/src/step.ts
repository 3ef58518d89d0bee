/** Answers a request to a fold: each key's events and timers in time order, one call for each. */
import { promiseHooks } from "node:v8";
import { append, argument, isPromise, Misfit, read, write } from "./batch.js";
import type { watershed } from "./contract.js";
import { judge } from "./errors.js";
import type { Served } from "./function.js";
import { int } from "./kind.js";
import { type Event, Out } from "./out.js";
import { stored } from "./state.js";

type Request = watershed.processor.v1.IFoldRequest;
type Response = watershed.processor.v1.IFoldResponse;
type Asked = watershed.processor.v1.IFoldKey;
type Folded = watershed.processor.v1.IFoldedKey;
type Given = Record<string, unknown>;
type Call = (state: object, event: Event<object>, out: Out<Given>) => unknown;

const maxState = 64 << 10; // bytes
const maxTimers = 256;
const maxName = 128; // bytes
const maxGiven = 128 << 10; // bytes of the rows of one call
const lastTime = 253402300799999; // the end of the year 9999
const enoughBytes = 4 << 20; // of a response
const enoughMilliseconds = 1000;
const maxWarnings = 8;

const ignored = "it returns a value, which is ignored: change the state in place, and give rows by out.give";
const floating = "it starts a promise and does not wait for it: what that does to the state or to out is lost";

/** How many promises the process has made while it answered requests to folds. */
let promises = 0;

/** A key's state and timers, as the last call left it. The state is JSON, so that each call sees what a later request would bring. */
interface Held {
  state: string;
  timers: Map<string, number>;
  /** Overdue timers fire at this time. */
  touched: number;
}

export async function answerFold(served: Served, request: Request): Promise<Response> {
  const step = new Step(served, request);
  const keys: Folded[] = [];
  let first = 0;
  const unhook = promiseHooks.onInit(() => promises++);
  try {
    for (const asked of request.keys ?? []) {
      keys.push(await step.key(asked, first));
      first += asked.events ?? 0;
      if (step.enough) break;
    }
  } finally {
    unhook();
  }
  const gives = served.gives.map(([, kind], i) => write(kind, step.given[i] as unknown[]));
  return { keys, times: int.write(step.rowTimes), gives, warnings: [...step.warnings] };
}

/** The `out` of one call. It tells the author when it is used after the call has ended. */
class OutOfCall extends Out<Given> {
  static told = false;
  ended = false;

  override give(row: Given): void {
    this.check();
    super.give(row);
  }

  override timer(name: string, at: number): void {
    this.check();
    super.timer(name, at);
  }

  private check(): void {
    if (!this.ended || OutOfCall.told) return;
    OutOfCall.told = true;
    console.error(`warning: a fold uses out after its call has ended: ${floating}`); // its response may be gone
  }
}

class Step {
  readonly given: unknown[][];
  readonly rowTimes: number[] = [];
  readonly warnings = new Set<string>();
  enough = false;
  private readonly past: number;
  private readonly served: Served;
  private readonly times: ArrayLike<number>;
  private readonly places: ArrayLike<number>;
  private readonly names: string[];
  private readonly columns: ArrayLike<unknown>[];
  private readonly until = performance.now() + enoughMilliseconds;
  private size = 0;

  constructor(served: Served, request: Request) {
    const count = (request.keys ?? []).reduce((sum, key) => sum + (key.events ?? 0), 0);
    this.served = served;
    this.past = Number(request.past ?? 0);
    this.times = read("times", int, request.times ?? {}, count) as ArrayLike<number>;
    this.places = read("places", int, request.places ?? {}, count) as ArrayLike<number>;
    this.names = served.takes.map(([name]) => name);
    this.columns = served.takes.map(([name, kind], i) => read(name, kind, request.takes?.[i] ?? {}, count));
    this.given = served.gives.map(() => []);
  }

  /** Folds a key whose first event is at index `first` in the request. */
  async key(asked: Asked, first: number): Promise<Folded> {
    const key = parseKey(asked.key ?? "");
    const timers = new Map((asked.timers ?? []).map((timer) => [timer.name ?? "", Number(timer.at)]));
    const held = {
      state: Buffer.from(asked.state ?? []).toString(),
      timers,
      touched: Number(asked.touched ?? -lastTime),
    };
    const refusals = [];
    const rows = this.rowTimes.length;
    let taken = 0;
    while (!this.enough) {
      const at = first + taken;
      const more = taken < (asked.events ?? 0);
      const upto = more ? (this.places[at] as number) : Number(asked.end) - 1;
      const [timer, due] = firstTimer(held, upto);
      if (timer === null && !more) break;
      const now = timer === null ? upto : Math.max(due, held.touched);
      try {
        let pending: PromiseLike<void> | undefined;
        if (timer === null) {
          taken++;
          held.touched = now;
          const time = this.times[at] as number;
          const record = argument(this.served, this.names, this.columns, at);
          pending = this.call(held, { key, time, record, timer, late: time < now }, now);
        } else {
          held.timers.delete(timer);
          pending = this.call(held, { key, time: due, record: null, timer, late: false }, now);
        }
        if (pending) await pending;
      } catch (error) {
        for (const column of this.given) column.length = this.rowTimes.length;
        const { reason } = judge(error);
        refusals.push(timer === null ? { event: taken - 1, reason } : { timer, at: now, reason });
        this.size += 200 + maxName;
      }
      this.enough = this.size > enoughBytes || performance.now() > this.until;
    }
    const state = Buffer.from(held.state);
    this.size += state.length + held.timers.size * (maxName + 16);
    const set = Array.from(held.timers, ([name, at]) => ({ name, at }));
    return { state, timers: set, events: taken, rows: this.rowTimes.length - rows, refusals };
  }

  /** Calls the fold at the time `now`, and keeps its effects. If it fails, the caller discards the rows. */
  private call(held: Held, event: Event<object>, now: number): PromiseLike<void> | undefined {
    const state: object = held.state ? JSON.parse(held.state) : {};
    const out = new OutOfCall();
    const finish = (result: unknown) => {
      out.ended = true;
      if (result !== undefined && result !== null && result !== state) this.warn(ignored);
      this.keep(held, state, out, event, now);
    };
    const before = promises;
    const result = (this.served.call as Call)(state, event, out);
    if (isPromise(result)) return Promise.resolve(result).then(finish);
    if (promises !== before) this.warn(floating);
    finish(result);
    return undefined;
  }

  private readonly warn = (what: string): void => {
    if (this.warnings.size < maxWarnings) this.warnings.add(what);
  };

  private keep(held: Held, state: object, out: Out<Given>, event: Event<object>, now: number): void {
    let size = 0;
    for (const row of out.rows) {
      append(this.served, row, this.given);
      for (const [name] of this.served.gives) size += sizeOf(name, row[name]);
    }
    if (size > maxGiven) throw new RangeError(`gave more than ${maxGiven} bytes of rows`);
    const text = out.forgotten ? "{}" : stored(state, this.warn);
    if (Buffer.byteLength(text) > maxState) {
      throw new RangeError(`the state has ${Buffer.byteLength(text)} bytes, more than ${maxState}`);
    }
    held.timers = out.forgotten ? new Map() : timed(held.timers, out.timers, event, now, this.past);
    held.state = text === "{}" ? "" : text;
    for (let i = 0; i < out.rows.length; i++) this.rowTimes.push(now);
    this.size += size + 8 * out.rows.length;
  }
}

function parseKey(text: string): Event<object>["key"] {
  try {
    return Object.freeze(JSON.parse(text));
  } catch {
    throw new Misfit("a key is no JSON");
  }
}

function sizeOf(name: string, value: unknown): number {
  if (typeof value === "number" && !Number.isFinite(value))
    throw new RangeError(`${name}: ${value} is no finite number`);
  return 8 + (typeof value === "string" ? Buffer.byteLength(value) : 0);
}

/** Returns the first timer that is due by a time, or null for its name. */
function firstTimer({ timers, touched }: Held, upto: number): [string | null, number] {
  if (touched > upto) return [null, upto];
  let first: string | null = null;
  let due = upto;
  for (const [name, at] of timers) {
    if (at < due || (at === due && (first === null || Buffer.from(name).compare(Buffer.from(first)) < 0))) {
      first = name;
      due = at;
    }
  }
  return [first, due];
}

/** Returns the timers after a call made at `now`. */
function timed(
  before: Map<string, number>,
  changes: Map<string, number | null>,
  event: Event<object>,
  now: number,
  past: number,
) {
  if (changes.size === 0) return before;
  const timers = new Map(before);
  const after = event.timer === null ? event.time - past : event.time; // or a timer could set itself for ever
  for (const [name, at] of changes) {
    if (at === null) {
      timers.delete(name);
    } else if (typeof name !== "string" || !name || !name.isWellFormed() || Buffer.byteLength(name) > maxName) {
      throw new RangeError(`a timer's name must be UTF-8 text of 1 to ${maxName} bytes, not ${JSON.stringify(name)}`);
    } else if (!Number.isInteger(at) || at <= after || at > lastTime) {
      throw new RangeError(
        `the timer ${name} is set for ${at}: want milliseconds after ${after}; event.time is ${event.time}`,
      );
    } else {
      timers.set(name, past ? at : Math.max(at, now));
    }
  }
  if (timers.size > maxTimers) throw new RangeError(`the key has more than ${maxTimers} timers`);
  return timers;
}
