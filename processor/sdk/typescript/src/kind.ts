import { watershed } from "./contract.js";

const { Type } = watershed.processor.v1;

/** The contract's column. Lists of numbers and of booleans are read as bytes: that is their form on the wire. */
export type Column = watershed.processor.v1.IColumn;

/** A field's type, in the record and in TypeScript. */
export interface Kind<T> {
  readonly name: string;
  readonly type: number;
  readonly nullable: boolean;
  /** Returns a column's values. A value that this kind can't hold is undefined. */
  read(column: Column): ArrayLike<T | undefined>;
  /** Reports whether a value that a function returned is of this kind. */
  is(value: unknown): boolean;
  /** Puts values of this kind into a column. */
  write(values: T[]): Column;
  /** The placeholder for a null. */
  readonly zero: T;
}

const bytesOf = (list: ArrayBufferView): Uint8Array => new Uint8Array(list.buffer, list.byteOffset, list.byteLength);

/** Copies bytes to memory that is aligned for 8-byte numbers. */
function aligned(bytes: Uint8Array | null | undefined): ArrayBuffer {
  const copy = new Uint8Array((bytes?.length ?? 0) & ~7);
  if (bytes) copy.set(bytes.subarray(0, copy.length));
  return copy.buffer;
}

export const text: Kind<string> = {
  name: "text",
  type: Type.TYPE_TEXT,
  nullable: false,
  read: (column) => column.texts ?? [],
  is: (value) => typeof value === "string" && value.isWellFormed(),
  write: (texts) => ({ texts }),
  zero: "",
};

/** A whole number. A record with one beyond 2^53 is refused: `bigint` takes those. */
export const int: Kind<number> = {
  name: "int",
  type: Type.TYPE_INT,
  nullable: false,
  read: (column) => {
    const halves = new Int32Array(aligned(column.ints));
    const out = new Array<number | undefined>(halves.length / 2);
    for (let i = 0; i < out.length; i++) {
      const value = (halves[2 * i + 1] as number) * 2 ** 32 + ((halves[2 * i] as number) >>> 0);
      out[i] = Number.isSafeInteger(value) ? value : undefined;
    }
    return out;
  },
  is: Number.isSafeInteger,
  write: (values) => ({ ints: bytesOf(BigInt64Array.from(values, BigInt)) }),
  zero: 0,
};

/** A whole number of 64 bits. */
export const bigint: Kind<bigint> = {
  name: "bigint",
  type: Type.TYPE_INT,
  nullable: false,
  read: (column) => new BigInt64Array(aligned(column.ints)),
  is: (value) => typeof value === "bigint" && BigInt.asIntN(64, value) === value,
  write: (values) => ({ ints: bytesOf(BigInt64Array.from(values)) }),
  zero: 0n,
};

export const float: Kind<number> = {
  name: "float",
  type: Type.TYPE_FLOAT,
  nullable: false,
  read: (column) => new Float64Array(aligned(column.floats)),
  is: (value) => typeof value === "number",
  write: (values) => ({ floats: bytesOf(new Float64Array(values)) }),
  zero: 0,
};

export const bool: Kind<boolean> = {
  name: "bool",
  type: Type.TYPE_BOOL,
  nullable: false,
  read: (column) => Array.from(column.bools ?? [], (value) => value !== 0),
  is: (value) => typeof value === "boolean",
  write: (values) => ({ bools: Uint8Array.from(values, Number) }),
  zero: false,
};

export const bytes: Kind<Uint8Array> = {
  name: "bytes",
  type: Type.TYPE_BYTES,
  nullable: false,
  read: (column) => column.blobs ?? [],
  is: (value) => value instanceof Uint8Array,
  write: (blobs) => ({ blobs }),
  zero: new Uint8Array(),
};

/** A field that may be null. */
export function nullable<T>(kind: Kind<T>): Kind<T | null> {
  return { ...kind, nullable: true } as Kind<T | null>;
}
