import * as $protobuf from "protobufjs";
import Long = require("long");
export namespace watershed {

    namespace processor {

        namespace v1 {

            interface IDescribeRequest {
            }

            class DescribeRequest implements IDescribeRequest {
                constructor(properties?: watershed.processor.v1.IDescribeRequest);
                public static encode(message: watershed.processor.v1.IDescribeRequest, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.DescribeRequest;
            }

            interface IDescribeResponse {
                name?: (string|null);
                functions?: (watershed.processor.v1.IFunction[]|null);
                sdk?: (string|null);
                build?: (string|null);
                folds?: (watershed.processor.v1.IFunction[]|null);
            }

            class DescribeResponse implements IDescribeResponse {
                constructor(properties?: watershed.processor.v1.IDescribeResponse);
                public name: string;
                public functions: watershed.processor.v1.IFunction[];
                public sdk: string;
                public build: string;
                public folds: watershed.processor.v1.IFunction[];
                public static encode(message: watershed.processor.v1.IDescribeResponse, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.DescribeResponse;
            }

            interface IFunction {
                name?: (string|null);
                version?: (number|null);
                takes?: (watershed.processor.v1.IField[]|null);
                gives?: (watershed.processor.v1.IField[]|null);
                maxBatch?: (number|null);
            }

            class Function implements IFunction {
                constructor(properties?: watershed.processor.v1.IFunction);
                public name: string;
                public version: number;
                public takes: watershed.processor.v1.IField[];
                public gives: watershed.processor.v1.IField[];
                public maxBatch: number;
                public static encode(message: watershed.processor.v1.IFunction, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Function;
            }

            interface IField {
                name?: (string|null);
                type?: (watershed.processor.v1.Type|null);
            }

            class Field implements IField {
                constructor(properties?: watershed.processor.v1.IField);
                public name: string;
                public type: watershed.processor.v1.Type;
                public static encode(message: watershed.processor.v1.IField, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Field;
            }

            enum Type {
                TYPE_UNSPECIFIED = 0,
                TYPE_TEXT = 1,
                TYPE_INT = 2,
                TYPE_FLOAT = 3,
                TYPE_BOOL = 4,
                TYPE_BYTES = 5
            }

            interface IColumn {
                texts?: (string[]|null);
                ints?: (Uint8Array|null);
                floats?: (Uint8Array|null);
                bools?: (Uint8Array|null);
                blobs?: (Uint8Array[]|null);
                nulls?: (number[]|null);
            }

            class Column implements IColumn {
                constructor(properties?: watershed.processor.v1.IColumn);
                public texts: string[];
                public ints: Uint8Array;
                public floats: Uint8Array;
                public bools: Uint8Array;
                public blobs: Uint8Array[];
                public nulls: number[];
                public static encode(message: watershed.processor.v1.IColumn, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Column;
            }

            interface IMapRequest {
                "function"?: (string|null);
                version?: (number|null);
                count?: (number|null);
                takes?: (watershed.processor.v1.IColumn[]|null);
                recorded?: (boolean|null);
            }

            class MapRequest implements IMapRequest {
                constructor(properties?: watershed.processor.v1.IMapRequest);
                public function: string;
                public version: number;
                public count: number;
                public takes: watershed.processor.v1.IColumn[];
                public recorded: boolean;
                public static encode(message: watershed.processor.v1.IMapRequest, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.MapRequest;
            }

            interface IMapResponse {
                count?: (number|null);
                gives?: (watershed.processor.v1.IColumn[]|null);
                rows?: (number[]|null);
                refusals?: (watershed.processor.v1.IRefusal[]|null);
            }

            class MapResponse implements IMapResponse {
                constructor(properties?: watershed.processor.v1.IMapResponse);
                public count: number;
                public gives: watershed.processor.v1.IColumn[];
                public rows: number[];
                public refusals: watershed.processor.v1.IRefusal[];
                public static encode(message: watershed.processor.v1.IMapResponse, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.MapResponse;
            }

            interface IRefusal {
                record?: (number|null);
                reason?: (string|null);
                certain?: (boolean|null);
            }

            class Refusal implements IRefusal {
                constructor(properties?: watershed.processor.v1.IRefusal);
                public record: number;
                public reason: string;
                public certain: boolean;
                public static encode(message: watershed.processor.v1.IRefusal, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Refusal;
            }

            interface IFoldRequest {
                "function"?: (string|null);
                version?: (number|null);
                keys?: (watershed.processor.v1.IFoldKey[]|null);
                times?: (watershed.processor.v1.IColumn|null);
                places?: (watershed.processor.v1.IColumn|null);
                takes?: (watershed.processor.v1.IColumn[]|null);
                past?: (number|Long|null);
            }

            class FoldRequest implements IFoldRequest {
                constructor(properties?: watershed.processor.v1.IFoldRequest);
                public function: string;
                public version: number;
                public keys: watershed.processor.v1.IFoldKey[];
                public times?: (watershed.processor.v1.IColumn|null);
                public places?: (watershed.processor.v1.IColumn|null);
                public takes: watershed.processor.v1.IColumn[];
                public past: (number|Long);
                public static encode(message: watershed.processor.v1.IFoldRequest, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldRequest;
            }

            interface IFoldKey {
                key?: (string|null);
                state?: (Uint8Array|null);
                timers?: (watershed.processor.v1.ITimer[]|null);
                events?: (number|null);
                end?: (number|Long|null);
                touched?: (number|Long|null);
            }

            class FoldKey implements IFoldKey {
                constructor(properties?: watershed.processor.v1.IFoldKey);
                public key: string;
                public state: Uint8Array;
                public timers: watershed.processor.v1.ITimer[];
                public events: number;
                public end: (number|Long);
                public touched?: (number|Long|null);
                public static encode(message: watershed.processor.v1.IFoldKey, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldKey;
            }

            interface ITimer {
                name?: (string|null);
                at?: (number|Long|null);
            }

            class Timer implements ITimer {
                constructor(properties?: watershed.processor.v1.ITimer);
                public name: string;
                public at: (number|Long);
                public static encode(message: watershed.processor.v1.ITimer, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Timer;
            }

            interface IFoldResponse {
                keys?: (watershed.processor.v1.IFoldedKey[]|null);
                times?: (watershed.processor.v1.IColumn|null);
                gives?: (watershed.processor.v1.IColumn[]|null);
                warnings?: (string[]|null);
            }

            class FoldResponse implements IFoldResponse {
                constructor(properties?: watershed.processor.v1.IFoldResponse);
                public keys: watershed.processor.v1.IFoldedKey[];
                public times?: (watershed.processor.v1.IColumn|null);
                public gives: watershed.processor.v1.IColumn[];
                public warnings: string[];
                public static encode(message: watershed.processor.v1.IFoldResponse, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldResponse;
            }

            interface IFoldedKey {
                state?: (Uint8Array|null);
                timers?: (watershed.processor.v1.ITimer[]|null);
                events?: (number|null);
                rows?: (number|null);
                refusals?: (watershed.processor.v1.IFoldRefusal[]|null);
            }

            class FoldedKey implements IFoldedKey {
                constructor(properties?: watershed.processor.v1.IFoldedKey);
                public state: Uint8Array;
                public timers: watershed.processor.v1.ITimer[];
                public events: number;
                public rows: number;
                public refusals: watershed.processor.v1.IFoldRefusal[];
                public static encode(message: watershed.processor.v1.IFoldedKey, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldedKey;
            }

            interface IFoldRefusal {
                event?: (number|null);
                timer?: (string|null);
                reason?: (string|null);
                at?: (number|Long|null);
            }

            class FoldRefusal implements IFoldRefusal {
                constructor(properties?: watershed.processor.v1.IFoldRefusal);
                public event: number;
                public timer: string;
                public reason: string;
                public at: (number|Long);
                public static encode(message: watershed.processor.v1.IFoldRefusal, writer?: $protobuf.Writer): $protobuf.Writer;
                public static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldRefusal;
            }
        }
    }
}
