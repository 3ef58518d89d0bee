import { createHash } from "node:crypto";
import { fstatSync, lstatSync, readFileSync, unlinkSync } from "node:fs";
import { basename, extname } from "node:path";
import { Worker } from "node:worker_threads";
import { type handleBidiStreamingCall, type handleUnaryCall, Server, ServerCredentials, status } from "@grpc/grpc-js";
import { answer, Misfit } from "./batch.js";
import { watershed } from "./contract.js";
import { Broken, describe as describeError } from "./errors.js";
import type { Served } from "./function.js";
import type { Kind } from "./kind.js";
import { answerFold } from "./step.js";

const { DescribeRequest, DescribeResponse, FoldRequest, FoldResponse, MapRequest, MapResponse } =
  watershed.processor.v1;
type Described = watershed.processor.v1.IDescribeResponse;
type Request = watershed.processor.v1.IMapRequest;
type Response = watershed.processor.v1.IMapResponse;
type ToFold = watershed.processor.v1.IFoldRequest;
type Folded = watershed.processor.v1.IFoldResponse;

const service = "/watershed.processor.v1.ProcessorService/";
const largest = 64 << 20; // bytes of a request
const tryLater = 75; // the exit status that keeps pipes and folds from skipping the record

const functions = new Map<string, Served>();
const folds = new Map<string, Served>();

/** Serves a function if WATERSHED_SOCKET names a socket, which means that a node has started the program. */
export function begin(served: Served, among = functions): void {
  const socket = process.env.WATERSHED_SOCKET;
  if (functions.size + folds.size === 0 && socket) setImmediate(serve, socket); // when the other functions are there too
  among.set(served.name, served);
}

/** Like `begin`, for a fold. */
export function beginFold(served: Served): void {
  begin(served, folds);
}

function serve(socket: string): void {
  endWithInput();
  process.stdout.on("error", () => {}); // if nobody reads what functions print, only that output is lost
  const server = new Server({ "grpc.max_receive_message_length": largest });
  server.addService(
    {
      describe: {
        path: `${service}Describe`,
        requestStream: false,
        responseStream: false,
        requestSerialize: () => Buffer.alloc(0),
        requestDeserialize: (bytes: Buffer) => DescribeRequest.decode(bytes),
        responseSerialize: (value: Described) => DescribeResponse.encode(value).finish() as Buffer,
        responseDeserialize: (bytes: Buffer) => DescribeResponse.decode(bytes),
      },
      map: {
        path: `${service}Map`,
        requestStream: true,
        responseStream: true,
        requestSerialize: (value: Request) => MapRequest.encode(value).finish() as Buffer,
        requestDeserialize: (bytes: Buffer) => MapRequest.decode(bytes),
        responseSerialize: (value: Response) => MapResponse.encode(value).finish() as Buffer,
        responseDeserialize: (bytes: Buffer) => MapResponse.decode(bytes),
      },
      fold: {
        path: `${service}Fold`,
        requestStream: false,
        responseStream: false,
        requestSerialize: (value: ToFold) => FoldRequest.encode(value).finish() as Buffer,
        requestDeserialize: (bytes: Buffer) => FoldRequest.decode(bytes),
        responseSerialize: (value: Folded) => FoldResponse.encode(value).finish() as Buffer,
        responseDeserialize: (bytes: Buffer) => FoldResponse.decode(bytes),
      },
    },
    { describe, map, fold },
  );
  if (lstatSync(socket, { throwIfNoEntry: false })?.isSocket()) unlinkSync(socket); // of a process that was killed
  server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), (error) => {
    if (error) end(error);
  });
}

/** The processor's name is that of its file. */
const name = basename(process.argv[1] ?? "", extname(process.argv[1] ?? ""));

const describe: handleUnaryCall<unknown, Described> = (_, callback) => {
  const fields = (of: [string, Kind<unknown>][]) => of.map(([name, kind]) => ({ name, type: kind.type }));
  const described = (f: Served) => ({ ...f, takes: fields(f.takes), gives: fields(f.gives) });
  callback(null, {
    name,
    functions: Array.from(functions.values(), described),
    folds: Array.from(folds.values(), described),
    sdk: `Node.js ${process.version}`,
    build: createHash("sha256")
      .update(readFileSync(process.argv[1] ?? ""))
      .digest("hex")
      .slice(0, 12),
  });
};

const map: handleBidiStreamingCall<Request, Response> = (stream) => {
  let open = true;
  stream.on("data", (request: Request) =>
    inTurn(async () => {
      try {
        if (open && !stream.cancelled) stream.write(await answer(called(request, functions), request));
      } catch (error) {
        open = false;
        stream.emit("error", failure(request, error));
      }
    }),
  );
  stream.on("end", () => inTurn(() => open && stream.end()));
};

const fold: handleUnaryCall<ToFold, Folded> = ({ request }, callback) =>
  inTurn(async () => {
    try {
      callback(null, await answerFold(called(request, folds), request));
    } catch (error) {
      callback(failure(request, error));
    }
  });

let turn: Promise<unknown> = Promise.resolve();

/** Runs one request at a time, in the order of their arrival, even if functions are async. */
function inTurn(work: () => unknown): void {
  turn = turn.then(work);
}

/** Returns the status for a request that is wrong. Any other error ends the process. */
function failure(request: Request | ToFold, error: unknown): { code: status; details: string } {
  if (error instanceof Broken) end(error.cause, "; the record is not blamed", tryLater);
  if (!(error instanceof Other) && !(error instanceof Misfit)) end(error);
  const code = error instanceof Other ? status.FAILED_PRECONDITION : status.INVALID_ARGUMENT;
  return { code, details: `${name}.${request.function}: ${error.message}` };
}

/** The request names a function or version that this processor does not have. */
class Other extends Error {}

function called(request: Request | ToFold, among: Map<string, Served>): Served {
  const served = among.get(request.function ?? "");
  if (!served) throw new Other("there is no such function");
  if (request.version !== served.version) {
    throw new Other(`has version ${served.version} here, and was called as version ${request.version}`);
  }
  if (request.takes?.length !== served.takes.length) {
    throw new Other(`takes ${served.takes.length} fields, and was called with ${request.takes?.length}`);
  }
  return served;
}

/** Exits without answering, so that the batch is retried elsewhere. */
function end(error: unknown, remark = "", exitStatus = 1): never {
  console.error(error);
  console.error(describeError(error) + remark); // the node shows the last line
  process.exit(exitStatus);
}

/**
 * Exits when standard input closes, if it is a pipe: the node is then gone. A separate thread watches it,
 * because a function may never return.
 */
function endWithInput(): void {
  const input = fstatSync(0);
  if (!input.isFIFO() && !input.isSocket()) return;
  const watch = `
    const input = new (require("node:net").Socket)({ fd: 0, readable: true, writable: false });
    input.on("close", () => process.kill(process.pid, "SIGKILL")).on("error", () => {}).resume();`;
  new Worker(watch, { eval: true }).unref();
}
