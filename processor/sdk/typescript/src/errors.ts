/** Whose fault an error is: the record's, a service's or the machine's, or nobody knows. */
import { constants } from "node:os";
import { inspect } from "node:util";

/** Throw it to say that the record is at fault: it goes aside, and is not asked about again. */
export class Invalid extends Error {}

/** Throw it to say that a service or the machine is at fault: the record waits, for as long as it takes. */
export class Unavailable extends Error {}

/** An error caused by this machine, not by the record: the process exits without answering. */
export class Broken extends Error {}

const errnos = (...names: (keyof typeof constants.errno)[]) => new Set(names.map((name) => -constants.errno[name]));
const ofData = errnos("EOVERFLOW", "EINVAL");
/** The record may have named the path, or this machine may lack a file that others have. */
const ofPath = errnos("ENOENT", "ENOTDIR", "EISDIR", "EEXIST", "EACCES", "ELOOP", "ENAMETOOLONG");

/**
 * Returns the refusal for an error, or throws Broken if the machine is at fault. What the author has said counts before
 * what the error and its causes suggest.
 */
export function judge(error: unknown, recorded = false): { reason: string; certain: boolean } {
  const chain: Error[] = [];
  for (let cause = error; cause instanceof Error && chain.length < 100; cause = cause.cause) chain.push(cause);
  const said = chain.find((link) => link instanceof Invalid || link instanceof Unavailable);
  if (said ? said instanceof Unavailable : chain.some((link) => ofMachine(link, recorded))) {
    throw new Broken("", { cause: error });
  }
  return { reason: short(describe(error)), certain: said !== undefined };
}

function ofMachine({ errno, name, message }: NodeJS.ErrnoException, recorded: boolean): boolean {
  if (typeof errno === "number" && !ofData.has(errno) && !(recorded && ofPath.has(errno))) return true;
  return name === "TimeoutError" || name === "AbortError" || message === "Array buffer allocation failed";
}

/** Names an error and its cause in one line. */
export function describe(error: unknown): string {
  const cause = error instanceof Error && error.cause !== undefined ? ` (from ${named(error.cause)})` : "";
  return (named(error) + cause).replace(/\s*\n\s*/g, " ");
}

function named(error: unknown): string {
  if (!(error instanceof Error)) return typeof error === "string" ? error : inspect(error, { depth: 1 });
  const name = /^error$/i.test(error.name) ? error.constructor.name : error.name; // few classes set their name
  const message = error.message || (error as NodeJS.ErrnoException).code;
  return message ? `${name}: ${message}` : name;
}

/** Truncates a reason to the 200 bytes that are kept. */
function short(reason: string): string {
  const bytes = Buffer.from(reason);
  return bytes.length <= 200 ? reason.toWellFormed() : bytes.toString("utf8", 0, 200).replace(/\uFFFD$/, "");
}
