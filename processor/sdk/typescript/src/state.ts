/** Returns a fold's state as JSON. It throws for what JSON would drop whole, and warns of what comes back changed. */
export function stored(state: object, warn: (what: string) => void): string {
  return JSON.stringify(state, function (this: Record<string, unknown>, name: string, value: unknown) {
    if (value instanceof Map || value instanceof Set || (typeof value === "number" && !Number.isFinite(value))) {
      throw new TypeError(`the state must be JSON: ${name} is ${String(value)}`);
    }
    const inList = Array.isArray(this);
    const lost = changed(this[name], inList); // value has been through toJSON already
    if (lost) {
      const place = inList ? "an item of a list" : JSON.stringify(name.slice(0, 40));
      warn(`${place} in the state is ${lost}, and does not come back from JSON as that: store plain data`);
    }
    return value;
  });
}

/** Says what a value is, if JSON does not keep it. */
function changed(value: unknown, inList: boolean): string {
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  if (typeof value === "bigint") return "a bigint";
  if (value === undefined) return inList ? "undefined" : "";
  if (typeof value !== "object" || value === null) return "";
  const kind = Object.getPrototypeOf(value);
  return kind === null || kind === Object.prototype || kind === Array.prototype ? "" : `a ${kind.constructor?.name}`;
}
