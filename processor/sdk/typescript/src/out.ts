/** What a fold is called for: a record, or a timer that has fired. */
export interface Event<R> {
  /** The members of the job's key by name. */
  readonly key: Readonly<Record<string, string | number | boolean | null>>;
  /** Milliseconds of event time: the record's own, or what the timer was set for. */
  readonly time: number;
  /** null for a timer. */
  readonly record: R | null;
  /** The timer's name; null for a record. */
  readonly timer: string | null;
  /** The record is folded after its time: later events may have come before it. */
  readonly late: boolean;
}

/** Collects the effects of a fold's call, other than state changes. A unit test can pass one and inspect it. */
export class Out<G> {
  readonly rows: G[] = [];
  /** null: cancelled. */
  readonly timers = new Map<string, number | null>();
  forgotten = false;

  /** Sends a row to the job's sinks. */
  give(row: G): void {
    this.rows.push({ ...row });
  }

  /** Sets or moves a timer. It calls the fold when event time reaches `at`, or next if it has already. */
  timer(name: string, at: number): void {
    this.timers.set(name, at);
  }

  /** Removes a timer, if it is set. */
  cancel(name: string): void {
    this.timers.set(name, null);
  }

  /** Drops the key's state and all its timers when the call ends. The call's rows are still sent. */
  forget(): void {
    this.forgotten = true;
  }
}
