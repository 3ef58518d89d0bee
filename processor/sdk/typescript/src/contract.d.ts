import * as $protobuf from "protobufjs";
import Long = require("long");

export namespace watershed {

    namespace processor {

        namespace v1 {

            interface IDescribeRequest extends watershed.processor.v1.DescribeRequest.$Properties {
            }

            class DescribeRequest {
                constructor(properties?: watershed.processor.v1.DescribeRequest.$Properties);
                $unknowns?: Uint8Array[];
                static encode(message: watershed.processor.v1.DescribeRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.DescribeRequest & watershed.processor.v1.DescribeRequest.$Shape;
            }

            namespace DescribeRequest {
                interface $Properties {
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.DescribeRequest.$Properties;
            }

            interface IDescribeResponse extends watershed.processor.v1.DescribeResponse.$Properties {
            }

            class DescribeResponse {
                constructor(properties?: watershed.processor.v1.DescribeResponse.$Properties);
                $unknowns?: Uint8Array[];
                name: string;
                functions: watershed.processor.v1.Function.$Properties[];
                sdk: string;
                build: string;
                folds: watershed.processor.v1.Function.$Properties[];
                static encode(message: watershed.processor.v1.DescribeResponse.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.DescribeResponse & watershed.processor.v1.DescribeResponse.$Shape;
            }

            namespace DescribeResponse {
                interface $Properties {
                    name?: (string|null);
                    functions?: (watershed.processor.v1.Function.$Properties[]|null);
                    sdk?: (string|null);
                    build?: (string|null);
                    folds?: (watershed.processor.v1.Function.$Properties[]|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.DescribeResponse.$Properties;
            }

            interface IFunction extends watershed.processor.v1.Function.$Properties {
            }

            class Function {
                constructor(properties?: watershed.processor.v1.Function.$Properties);
                $unknowns?: Uint8Array[];
                name: string;
                version: number;
                takes: watershed.processor.v1.Field.$Properties[];
                gives: watershed.processor.v1.Field.$Properties[];
                maxBatch: number;
                static encode(message: watershed.processor.v1.Function.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Function & watershed.processor.v1.Function.$Shape;
            }

            namespace Function {
                interface $Properties {
                    name?: (string|null);
                    version?: (number|null);
                    takes?: (watershed.processor.v1.Field.$Properties[]|null);
                    gives?: (watershed.processor.v1.Field.$Properties[]|null);
                    maxBatch?: (number|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.Function.$Properties;
            }

            interface IField extends watershed.processor.v1.Field.$Properties {
            }

            class Field {
                constructor(properties?: watershed.processor.v1.Field.$Properties);
                $unknowns?: Uint8Array[];
                name: string;
                type: watershed.processor.v1.Type;
                static encode(message: watershed.processor.v1.Field.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Field & watershed.processor.v1.Field.$Shape;
            }

            namespace Field {
                interface $Properties {
                    name?: (string|null);
                    type?: (watershed.processor.v1.Type|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.Field.$Properties;
            }

            enum Type {
                TYPE_UNSPECIFIED = 0,
                TYPE_TEXT = 1,
                TYPE_INT = 2,
                TYPE_FLOAT = 3,
                TYPE_BOOL = 4,
                TYPE_BYTES = 5
            }

            interface IColumn extends watershed.processor.v1.Column.$Properties {
            }

            class Column {
                constructor(properties?: watershed.processor.v1.Column.$Properties);
                $unknowns?: Uint8Array[];
                texts: string[];
                ints: Uint8Array;
                floats: Uint8Array;
                bools: Uint8Array;
                blobs: Uint8Array[];
                nulls: number[];
                static encode(message: watershed.processor.v1.Column.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Column & watershed.processor.v1.Column.$Shape;
            }

            namespace Column {
                interface $Properties {
                    texts?: (string[]|null);
                    ints?: (Uint8Array|null);
                    floats?: (Uint8Array|null);
                    bools?: (Uint8Array|null);
                    blobs?: (Uint8Array[]|null);
                    nulls?: (number[]|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.Column.$Properties;
            }

            interface IMapRequest extends watershed.processor.v1.MapRequest.$Properties {
            }

            class MapRequest {
                constructor(properties?: watershed.processor.v1.MapRequest.$Properties);
                $unknowns?: Uint8Array[];
                function: string;
                version: number;
                count: number;
                takes: watershed.processor.v1.Column.$Properties[];
                recorded: boolean;
                static encode(message: watershed.processor.v1.MapRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.MapRequest & watershed.processor.v1.MapRequest.$Shape;
            }

            namespace MapRequest {
                interface $Properties {
                    "function"?: (string|null);
                    version?: (number|null);
                    count?: (number|null);
                    takes?: (watershed.processor.v1.Column.$Properties[]|null);
                    recorded?: (boolean|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.MapRequest.$Properties;
            }

            interface IMapResponse extends watershed.processor.v1.MapResponse.$Properties {
            }

            class MapResponse {
                constructor(properties?: watershed.processor.v1.MapResponse.$Properties);
                $unknowns?: Uint8Array[];
                count: number;
                gives: watershed.processor.v1.Column.$Properties[];
                rows: number[];
                refusals: watershed.processor.v1.Refusal.$Properties[];
                static encode(message: watershed.processor.v1.MapResponse.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.MapResponse & watershed.processor.v1.MapResponse.$Shape;
            }

            namespace MapResponse {
                interface $Properties {
                    count?: (number|null);
                    gives?: (watershed.processor.v1.Column.$Properties[]|null);
                    rows?: (number[]|null);
                    refusals?: (watershed.processor.v1.Refusal.$Properties[]|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.MapResponse.$Properties;
            }

            interface IRefusal extends watershed.processor.v1.Refusal.$Properties {
            }

            class Refusal {
                constructor(properties?: watershed.processor.v1.Refusal.$Properties);
                $unknowns?: Uint8Array[];
                record: number;
                reason: string;
                certain: boolean;
                static encode(message: watershed.processor.v1.Refusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Refusal & watershed.processor.v1.Refusal.$Shape;
            }

            namespace Refusal {
                interface $Properties {
                    record?: (number|null);
                    reason?: (string|null);
                    certain?: (boolean|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.Refusal.$Properties;
            }

            interface IFoldRequest extends watershed.processor.v1.FoldRequest.$Properties {
            }

            class FoldRequest {
                constructor(properties?: watershed.processor.v1.FoldRequest.$Properties);
                $unknowns?: Uint8Array[];
                function: string;
                version: number;
                keys: watershed.processor.v1.FoldKey.$Properties[];
                times?: (watershed.processor.v1.Column.$Properties|null);
                places?: (watershed.processor.v1.Column.$Properties|null);
                takes: watershed.processor.v1.Column.$Properties[];
                past: (number|Long);
                static encode(message: watershed.processor.v1.FoldRequest.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldRequest & watershed.processor.v1.FoldRequest.$Shape;
            }

            namespace FoldRequest {
                interface $Properties {
                    "function"?: (string|null);
                    version?: (number|null);
                    keys?: (watershed.processor.v1.FoldKey.$Properties[]|null);
                    times?: (watershed.processor.v1.Column.$Properties|null);
                    places?: (watershed.processor.v1.Column.$Properties|null);
                    takes?: (watershed.processor.v1.Column.$Properties[]|null);
                    past?: (number|Long|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.FoldRequest.$Properties;
            }

            interface IFoldKey extends watershed.processor.v1.FoldKey.$Properties {
            }

            class FoldKey {
                constructor(properties?: watershed.processor.v1.FoldKey.$Properties);
                $unknowns?: Uint8Array[];
                key: string;
                state: Uint8Array;
                timers: watershed.processor.v1.Timer.$Properties[];
                events: number;
                end: (number|Long);
                touched?: (number|Long|null);
                static encode(message: watershed.processor.v1.FoldKey.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldKey & watershed.processor.v1.FoldKey.$Shape;
            }

            namespace FoldKey {
                interface $Properties {
                    key?: (string|null);
                    state?: (Uint8Array|null);
                    timers?: (watershed.processor.v1.Timer.$Properties[]|null);
                    events?: (number|null);
                    end?: (number|Long|null);
                    touched?: (number|Long|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.FoldKey.$Properties;
            }

            interface ITimer extends watershed.processor.v1.Timer.$Properties {
            }

            class Timer {
                constructor(properties?: watershed.processor.v1.Timer.$Properties);
                $unknowns?: Uint8Array[];
                name: string;
                at: (number|Long);
                static encode(message: watershed.processor.v1.Timer.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.Timer & watershed.processor.v1.Timer.$Shape;
            }

            namespace Timer {
                interface $Properties {
                    name?: (string|null);
                    at?: (number|Long|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.Timer.$Properties;
            }

            interface IFoldResponse extends watershed.processor.v1.FoldResponse.$Properties {
            }

            class FoldResponse {
                constructor(properties?: watershed.processor.v1.FoldResponse.$Properties);
                $unknowns?: Uint8Array[];
                keys: watershed.processor.v1.FoldedKey.$Properties[];
                times?: (watershed.processor.v1.Column.$Properties|null);
                gives: watershed.processor.v1.Column.$Properties[];
                warnings: string[];
                static encode(message: watershed.processor.v1.FoldResponse.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldResponse & watershed.processor.v1.FoldResponse.$Shape;
            }

            namespace FoldResponse {
                interface $Properties {
                    keys?: (watershed.processor.v1.FoldedKey.$Properties[]|null);
                    times?: (watershed.processor.v1.Column.$Properties|null);
                    gives?: (watershed.processor.v1.Column.$Properties[]|null);
                    warnings?: (string[]|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.FoldResponse.$Properties;
            }

            interface IFoldedKey extends watershed.processor.v1.FoldedKey.$Properties {
            }

            class FoldedKey {
                constructor(properties?: watershed.processor.v1.FoldedKey.$Properties);
                $unknowns?: Uint8Array[];
                state: Uint8Array;
                timers: watershed.processor.v1.Timer.$Properties[];
                events: number;
                rows: number;
                refusals: watershed.processor.v1.FoldRefusal.$Properties[];
                static encode(message: watershed.processor.v1.FoldedKey.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldedKey & watershed.processor.v1.FoldedKey.$Shape;
            }

            namespace FoldedKey {
                interface $Properties {
                    state?: (Uint8Array|null);
                    timers?: (watershed.processor.v1.Timer.$Properties[]|null);
                    events?: (number|null);
                    rows?: (number|null);
                    refusals?: (watershed.processor.v1.FoldRefusal.$Properties[]|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.FoldedKey.$Properties;
            }

            interface IFoldRefusal extends watershed.processor.v1.FoldRefusal.$Properties {
            }

            class FoldRefusal {
                constructor(properties?: watershed.processor.v1.FoldRefusal.$Properties);
                $unknowns?: Uint8Array[];
                event: number;
                timer: string;
                reason: string;
                at: (number|Long);
                static encode(message: watershed.processor.v1.FoldRefusal.$Properties, writer?: $protobuf.Writer): $protobuf.Writer;
                static decode(reader: ($protobuf.Reader|Uint8Array), length?: number): watershed.processor.v1.FoldRefusal & watershed.processor.v1.FoldRefusal.$Shape;
            }

            namespace FoldRefusal {
                interface $Properties {
                    event?: (number|null);
                    timer?: (string|null);
                    reason?: (string|null);
                    at?: (number|Long|null);
                    $unknowns?: Uint8Array[];
                }
                type $Shape = watershed.processor.v1.FoldRefusal.$Properties;
            }
        }
    }
}
