/*eslint-disable block-scoped-var, id-length, no-control-regex, no-magic-numbers, no-prototype-builtins, no-redeclare, no-shadow, no-var, sort-vars*/
import $protobuf from "protobufjs/minimal.js";

// Common aliases
const $Reader = $protobuf.Reader, $Writer = $protobuf.Writer, $util = $protobuf.util;

// Exported root namespace
const $root = $protobuf.roots["default"] || ($protobuf.roots["default"] = {});

export const watershed = $root.watershed = (() => {

    const watershed = {};

    watershed.processor = (function() {

        const processor = {};

        processor.v1 = (function() {

            const v1 = {};

            v1.DescribeRequest = (function() {


                function DescribeRequest(properties) {
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                DescribeRequest.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    return writer;
                };

                DescribeRequest.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.DescribeRequest();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return DescribeRequest;
            })();

            v1.DescribeResponse = (function() {


                function DescribeResponse(properties) {
                    this.functions = [];
                    this.folds = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                DescribeResponse.prototype.name = "";

                DescribeResponse.prototype.functions = $util.emptyArray;

                DescribeResponse.prototype.sdk = "";

                DescribeResponse.prototype.build = "";

                DescribeResponse.prototype.folds = $util.emptyArray;

                DescribeResponse.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.name != null && Object.hasOwnProperty.call(message, "name"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message.name);
                    if (message.functions != null && message.functions.length)
                        for (let i = 0; i < message.functions.length; ++i)
                            $root.watershed.processor.v1.Function.encode(message.functions[i], writer.uint32(/* id 2, wireType 2 =*/18).fork(), q + 1).ldelim();
                    if (message.sdk != null && Object.hasOwnProperty.call(message, "sdk"))
                        writer.uint32(/* id 3, wireType 2 =*/26).string(message.sdk);
                    if (message.build != null && Object.hasOwnProperty.call(message, "build"))
                        writer.uint32(/* id 4, wireType 2 =*/34).string(message.build);
                    if (message.folds != null && message.folds.length)
                        for (let i = 0; i < message.folds.length; ++i)
                            $root.watershed.processor.v1.Function.encode(message.folds[i], writer.uint32(/* id 10, wireType 2 =*/82).fork(), q + 1).ldelim();
                    return writer;
                };

                DescribeResponse.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.DescribeResponse();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.name = reader.string();
                                break;
                            }
                        case 2: {
                                if (!(message.functions && message.functions.length))
                                    message.functions = [];
                                message.functions.push($root.watershed.processor.v1.Function.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 3: {
                                message.sdk = reader.string();
                                break;
                            }
                        case 4: {
                                message.build = reader.string();
                                break;
                            }
                        case 10: {
                                if (!(message.folds && message.folds.length))
                                    message.folds = [];
                                message.folds.push($root.watershed.processor.v1.Function.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return DescribeResponse;
            })();

            v1.Function = (function() {


                function Function(properties) {
                    this.takes = [];
                    this.gives = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                Function.prototype.name = "";

                Function.prototype.version = 0;

                Function.prototype.takes = $util.emptyArray;

                Function.prototype.gives = $util.emptyArray;

                Function.prototype.maxBatch = 0;

                Function.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.name != null && Object.hasOwnProperty.call(message, "name"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message.name);
                    if (message.version != null && Object.hasOwnProperty.call(message, "version"))
                        writer.uint32(/* id 2, wireType 0 =*/16).uint32(message.version);
                    if (message.takes != null && message.takes.length)
                        for (let i = 0; i < message.takes.length; ++i)
                            $root.watershed.processor.v1.Field.encode(message.takes[i], writer.uint32(/* id 3, wireType 2 =*/26).fork(), q + 1).ldelim();
                    if (message.gives != null && message.gives.length)
                        for (let i = 0; i < message.gives.length; ++i)
                            $root.watershed.processor.v1.Field.encode(message.gives[i], writer.uint32(/* id 4, wireType 2 =*/34).fork(), q + 1).ldelim();
                    if (message.maxBatch != null && Object.hasOwnProperty.call(message, "maxBatch"))
                        writer.uint32(/* id 5, wireType 0 =*/40).uint32(message.maxBatch);
                    return writer;
                };

                Function.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.Function();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.name = reader.string();
                                break;
                            }
                        case 2: {
                                message.version = reader.uint32();
                                break;
                            }
                        case 3: {
                                if (!(message.takes && message.takes.length))
                                    message.takes = [];
                                message.takes.push($root.watershed.processor.v1.Field.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 4: {
                                if (!(message.gives && message.gives.length))
                                    message.gives = [];
                                message.gives.push($root.watershed.processor.v1.Field.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 5: {
                                message.maxBatch = reader.uint32();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return Function;
            })();

            v1.Field = (function() {


                function Field(properties) {
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                Field.prototype.name = "";

                Field.prototype.type = 0;

                Field.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.name != null && Object.hasOwnProperty.call(message, "name"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message.name);
                    if (message.type != null && Object.hasOwnProperty.call(message, "type"))
                        writer.uint32(/* id 2, wireType 0 =*/16).int32(message.type);
                    return writer;
                };

                Field.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.Field();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.name = reader.string();
                                break;
                            }
                        case 2: {
                                message.type = reader.int32();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return Field;
            })();

            v1.Type = (function() {
                const valuesById = {}, values = Object.create(valuesById);
                values[valuesById[0] = "TYPE_UNSPECIFIED"] = 0;
                values[valuesById[1] = "TYPE_TEXT"] = 1;
                values[valuesById[2] = "TYPE_INT"] = 2;
                values[valuesById[3] = "TYPE_FLOAT"] = 3;
                values[valuesById[4] = "TYPE_BOOL"] = 4;
                values[valuesById[5] = "TYPE_BYTES"] = 5;
                return values;
            })();

            v1.Column = (function() {


                function Column(properties) {
                    this.texts = [];
                    this.blobs = [];
                    this.nulls = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                Column.prototype.texts = $util.emptyArray;

                Column.prototype.ints = $util.newBuffer([]);

                Column.prototype.floats = $util.newBuffer([]);

                Column.prototype.bools = $util.newBuffer([]);

                Column.prototype.blobs = $util.emptyArray;

                Column.prototype.nulls = $util.emptyArray;

                Column.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.texts != null && message.texts.length)
                        for (let i = 0; i < message.texts.length; ++i)
                            writer.uint32(/* id 1, wireType 2 =*/10).string(message.texts[i]);
                    if (message.ints != null && Object.hasOwnProperty.call(message, "ints"))
                        writer.uint32(/* id 2, wireType 2 =*/18).bytes(message.ints);
                    if (message.floats != null && Object.hasOwnProperty.call(message, "floats"))
                        writer.uint32(/* id 3, wireType 2 =*/26).bytes(message.floats);
                    if (message.bools != null && Object.hasOwnProperty.call(message, "bools"))
                        writer.uint32(/* id 4, wireType 2 =*/34).bytes(message.bools);
                    if (message.blobs != null && message.blobs.length)
                        for (let i = 0; i < message.blobs.length; ++i)
                            writer.uint32(/* id 5, wireType 2 =*/42).bytes(message.blobs[i]);
                    if (message.nulls != null && message.nulls.length) {
                        writer.uint32(/* id 6, wireType 2 =*/50).fork();
                        for (let i = 0; i < message.nulls.length; ++i)
                            writer.uint32(message.nulls[i]);
                        writer.ldelim();
                    }
                    return writer;
                };

                Column.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.Column();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                if (!(message.texts && message.texts.length))
                                    message.texts = [];
                                message.texts.push(reader.string());
                                break;
                            }
                        case 2: {
                                message.ints = reader.bytes();
                                break;
                            }
                        case 3: {
                                message.floats = reader.bytes();
                                break;
                            }
                        case 4: {
                                message.bools = reader.bytes();
                                break;
                            }
                        case 5: {
                                if (!(message.blobs && message.blobs.length))
                                    message.blobs = [];
                                message.blobs.push(reader.bytes());
                                break;
                            }
                        case 6: {
                                if (!(message.nulls && message.nulls.length))
                                    message.nulls = [];
                                if ((tag & 7) === 2) {
                                    let end2 = reader.uint32() + reader.pos;
                                    if (end2 > reader.len)
                                        throw RangeError("index out of range");
                                    reader.len = end2;
                                    while (reader.pos < end2)
                                        message.nulls.push(reader.uint32());
                                    if (reader.pos !== end2)
                                        throw RangeError("index out of range");
                                    reader.len = end;
                                } else
                                    message.nulls.push(reader.uint32());
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return Column;
            })();

            v1.MapRequest = (function() {


                function MapRequest(properties) {
                    this.takes = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                MapRequest.prototype["function"] = "";

                MapRequest.prototype.version = 0;

                MapRequest.prototype.count = 0;

                MapRequest.prototype.takes = $util.emptyArray;

                MapRequest.prototype.recorded = false;

                MapRequest.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message["function"] != null && Object.hasOwnProperty.call(message, "function"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message["function"]);
                    if (message.version != null && Object.hasOwnProperty.call(message, "version"))
                        writer.uint32(/* id 2, wireType 0 =*/16).uint32(message.version);
                    if (message.count != null && Object.hasOwnProperty.call(message, "count"))
                        writer.uint32(/* id 3, wireType 0 =*/24).uint32(message.count);
                    if (message.takes != null && message.takes.length)
                        for (let i = 0; i < message.takes.length; ++i)
                            $root.watershed.processor.v1.Column.encode(message.takes[i], writer.uint32(/* id 4, wireType 2 =*/34).fork(), q + 1).ldelim();
                    if (message.recorded != null && Object.hasOwnProperty.call(message, "recorded"))
                        writer.uint32(/* id 5, wireType 0 =*/40).bool(message.recorded);
                    return writer;
                };

                MapRequest.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.MapRequest();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message["function"] = reader.string();
                                break;
                            }
                        case 2: {
                                message.version = reader.uint32();
                                break;
                            }
                        case 3: {
                                message.count = reader.uint32();
                                break;
                            }
                        case 4: {
                                if (!(message.takes && message.takes.length))
                                    message.takes = [];
                                message.takes.push($root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 5: {
                                message.recorded = reader.bool();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return MapRequest;
            })();

            v1.MapResponse = (function() {


                function MapResponse(properties) {
                    this.gives = [];
                    this.rows = [];
                    this.refusals = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                MapResponse.prototype.count = 0;

                MapResponse.prototype.gives = $util.emptyArray;

                MapResponse.prototype.rows = $util.emptyArray;

                MapResponse.prototype.refusals = $util.emptyArray;

                MapResponse.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.count != null && Object.hasOwnProperty.call(message, "count"))
                        writer.uint32(/* id 1, wireType 0 =*/8).uint32(message.count);
                    if (message.gives != null && message.gives.length)
                        for (let i = 0; i < message.gives.length; ++i)
                            $root.watershed.processor.v1.Column.encode(message.gives[i], writer.uint32(/* id 2, wireType 2 =*/18).fork(), q + 1).ldelim();
                    if (message.rows != null && message.rows.length) {
                        writer.uint32(/* id 3, wireType 2 =*/26).fork();
                        for (let i = 0; i < message.rows.length; ++i)
                            writer.uint32(message.rows[i]);
                        writer.ldelim();
                    }
                    if (message.refusals != null && message.refusals.length)
                        for (let i = 0; i < message.refusals.length; ++i)
                            $root.watershed.processor.v1.Refusal.encode(message.refusals[i], writer.uint32(/* id 4, wireType 2 =*/34).fork(), q + 1).ldelim();
                    return writer;
                };

                MapResponse.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.MapResponse();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.count = reader.uint32();
                                break;
                            }
                        case 2: {
                                if (!(message.gives && message.gives.length))
                                    message.gives = [];
                                message.gives.push($root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 3: {
                                if (!(message.rows && message.rows.length))
                                    message.rows = [];
                                if ((tag & 7) === 2) {
                                    let end2 = reader.uint32() + reader.pos;
                                    if (end2 > reader.len)
                                        throw RangeError("index out of range");
                                    reader.len = end2;
                                    while (reader.pos < end2)
                                        message.rows.push(reader.uint32());
                                    if (reader.pos !== end2)
                                        throw RangeError("index out of range");
                                    reader.len = end;
                                } else
                                    message.rows.push(reader.uint32());
                                break;
                            }
                        case 4: {
                                if (!(message.refusals && message.refusals.length))
                                    message.refusals = [];
                                message.refusals.push($root.watershed.processor.v1.Refusal.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return MapResponse;
            })();

            v1.Refusal = (function() {


                function Refusal(properties) {
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                Refusal.prototype.record = 0;

                Refusal.prototype.reason = "";

                Refusal.prototype.certain = false;

                Refusal.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.record != null && Object.hasOwnProperty.call(message, "record"))
                        writer.uint32(/* id 1, wireType 0 =*/8).uint32(message.record);
                    if (message.reason != null && Object.hasOwnProperty.call(message, "reason"))
                        writer.uint32(/* id 2, wireType 2 =*/18).string(message.reason);
                    if (message.certain != null && Object.hasOwnProperty.call(message, "certain"))
                        writer.uint32(/* id 3, wireType 0 =*/24).bool(message.certain);
                    return writer;
                };

                Refusal.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.Refusal();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.record = reader.uint32();
                                break;
                            }
                        case 2: {
                                message.reason = reader.string();
                                break;
                            }
                        case 3: {
                                message.certain = reader.bool();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return Refusal;
            })();

            v1.FoldRequest = (function() {


                function FoldRequest(properties) {
                    this.keys = [];
                    this.takes = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                FoldRequest.prototype["function"] = "";

                FoldRequest.prototype.version = 0;

                FoldRequest.prototype.keys = $util.emptyArray;

                FoldRequest.prototype.times = null;

                FoldRequest.prototype.places = null;

                FoldRequest.prototype.takes = $util.emptyArray;

                FoldRequest.prototype.past = $util.Long ? $util.Long.fromBits(0,0,false) : 0;

                FoldRequest.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message["function"] != null && Object.hasOwnProperty.call(message, "function"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message["function"]);
                    if (message.version != null && Object.hasOwnProperty.call(message, "version"))
                        writer.uint32(/* id 2, wireType 0 =*/16).uint32(message.version);
                    if (message.keys != null && message.keys.length)
                        for (let i = 0; i < message.keys.length; ++i)
                            $root.watershed.processor.v1.FoldKey.encode(message.keys[i], writer.uint32(/* id 3, wireType 2 =*/26).fork(), q + 1).ldelim();
                    if (message.times != null && Object.hasOwnProperty.call(message, "times"))
                        $root.watershed.processor.v1.Column.encode(message.times, writer.uint32(/* id 4, wireType 2 =*/34).fork(), q + 1).ldelim();
                    if (message.places != null && Object.hasOwnProperty.call(message, "places"))
                        $root.watershed.processor.v1.Column.encode(message.places, writer.uint32(/* id 5, wireType 2 =*/42).fork(), q + 1).ldelim();
                    if (message.takes != null && message.takes.length)
                        for (let i = 0; i < message.takes.length; ++i)
                            $root.watershed.processor.v1.Column.encode(message.takes[i], writer.uint32(/* id 6, wireType 2 =*/50).fork(), q + 1).ldelim();
                    if (message.past != null && Object.hasOwnProperty.call(message, "past"))
                        writer.uint32(/* id 7, wireType 0 =*/56).int64(message.past);
                    return writer;
                };

                FoldRequest.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.FoldRequest();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message["function"] = reader.string();
                                break;
                            }
                        case 2: {
                                message.version = reader.uint32();
                                break;
                            }
                        case 3: {
                                if (!(message.keys && message.keys.length))
                                    message.keys = [];
                                message.keys.push($root.watershed.processor.v1.FoldKey.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 4: {
                                message.times = $root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1);
                                break;
                            }
                        case 5: {
                                message.places = $root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1);
                                break;
                            }
                        case 6: {
                                if (!(message.takes && message.takes.length))
                                    message.takes = [];
                                message.takes.push($root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 7: {
                                message.past = reader.int64();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return FoldRequest;
            })();

            v1.FoldKey = (function() {


                function FoldKey(properties) {
                    this.timers = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                FoldKey.prototype.key = "";

                FoldKey.prototype.state = $util.newBuffer([]);

                FoldKey.prototype.timers = $util.emptyArray;

                FoldKey.prototype.events = 0;

                FoldKey.prototype.end = $util.Long ? $util.Long.fromBits(0,0,false) : 0;

                FoldKey.prototype.touched = null;

                // OneOf field names bound to virtual getters and setters
                let $oneOfFields;

                // Virtual OneOf for proto3 optional field
                Object.defineProperty(FoldKey.prototype, "_touched", {
                    get: $util.oneOfGetter($oneOfFields = ["touched"]),
                    set: $util.oneOfSetter($oneOfFields)
                });

                FoldKey.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.key != null && Object.hasOwnProperty.call(message, "key"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message.key);
                    if (message.state != null && Object.hasOwnProperty.call(message, "state"))
                        writer.uint32(/* id 2, wireType 2 =*/18).bytes(message.state);
                    if (message.timers != null && message.timers.length)
                        for (let i = 0; i < message.timers.length; ++i)
                            $root.watershed.processor.v1.Timer.encode(message.timers[i], writer.uint32(/* id 3, wireType 2 =*/26).fork(), q + 1).ldelim();
                    if (message.events != null && Object.hasOwnProperty.call(message, "events"))
                        writer.uint32(/* id 4, wireType 0 =*/32).uint32(message.events);
                    if (message.end != null && Object.hasOwnProperty.call(message, "end"))
                        writer.uint32(/* id 5, wireType 0 =*/40).int64(message.end);
                    if (message.touched != null && Object.hasOwnProperty.call(message, "touched"))
                        writer.uint32(/* id 6, wireType 0 =*/48).int64(message.touched);
                    return writer;
                };

                FoldKey.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.FoldKey();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.key = reader.string();
                                break;
                            }
                        case 2: {
                                message.state = reader.bytes();
                                break;
                            }
                        case 3: {
                                if (!(message.timers && message.timers.length))
                                    message.timers = [];
                                message.timers.push($root.watershed.processor.v1.Timer.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 4: {
                                message.events = reader.uint32();
                                break;
                            }
                        case 5: {
                                message.end = reader.int64();
                                break;
                            }
                        case 6: {
                                message.touched = reader.int64();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return FoldKey;
            })();

            v1.Timer = (function() {


                function Timer(properties) {
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                Timer.prototype.name = "";

                Timer.prototype.at = $util.Long ? $util.Long.fromBits(0,0,false) : 0;

                Timer.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.name != null && Object.hasOwnProperty.call(message, "name"))
                        writer.uint32(/* id 1, wireType 2 =*/10).string(message.name);
                    if (message.at != null && Object.hasOwnProperty.call(message, "at"))
                        writer.uint32(/* id 2, wireType 0 =*/16).int64(message.at);
                    return writer;
                };

                Timer.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.Timer();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.name = reader.string();
                                break;
                            }
                        case 2: {
                                message.at = reader.int64();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return Timer;
            })();

            v1.FoldResponse = (function() {


                function FoldResponse(properties) {
                    this.keys = [];
                    this.gives = [];
                    this.warnings = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                FoldResponse.prototype.keys = $util.emptyArray;

                FoldResponse.prototype.times = null;

                FoldResponse.prototype.gives = $util.emptyArray;

                FoldResponse.prototype.warnings = $util.emptyArray;

                FoldResponse.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.keys != null && message.keys.length)
                        for (let i = 0; i < message.keys.length; ++i)
                            $root.watershed.processor.v1.FoldedKey.encode(message.keys[i], writer.uint32(/* id 1, wireType 2 =*/10).fork(), q + 1).ldelim();
                    if (message.times != null && Object.hasOwnProperty.call(message, "times"))
                        $root.watershed.processor.v1.Column.encode(message.times, writer.uint32(/* id 2, wireType 2 =*/18).fork(), q + 1).ldelim();
                    if (message.gives != null && message.gives.length)
                        for (let i = 0; i < message.gives.length; ++i)
                            $root.watershed.processor.v1.Column.encode(message.gives[i], writer.uint32(/* id 3, wireType 2 =*/26).fork(), q + 1).ldelim();
                    if (message.warnings != null && message.warnings.length)
                        for (let i = 0; i < message.warnings.length; ++i)
                            writer.uint32(/* id 4, wireType 2 =*/34).string(message.warnings[i]);
                    return writer;
                };

                FoldResponse.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.FoldResponse();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                if (!(message.keys && message.keys.length))
                                    message.keys = [];
                                message.keys.push($root.watershed.processor.v1.FoldedKey.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 2: {
                                message.times = $root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1);
                                break;
                            }
                        case 3: {
                                if (!(message.gives && message.gives.length))
                                    message.gives = [];
                                message.gives.push($root.watershed.processor.v1.Column.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 4: {
                                if (!(message.warnings && message.warnings.length))
                                    message.warnings = [];
                                message.warnings.push(reader.string());
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return FoldResponse;
            })();

            v1.FoldedKey = (function() {


                function FoldedKey(properties) {
                    this.timers = [];
                    this.refusals = [];
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                FoldedKey.prototype.state = $util.newBuffer([]);

                FoldedKey.prototype.timers = $util.emptyArray;

                FoldedKey.prototype.events = 0;

                FoldedKey.prototype.rows = 0;

                FoldedKey.prototype.refusals = $util.emptyArray;

                FoldedKey.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.state != null && Object.hasOwnProperty.call(message, "state"))
                        writer.uint32(/* id 1, wireType 2 =*/10).bytes(message.state);
                    if (message.timers != null && message.timers.length)
                        for (let i = 0; i < message.timers.length; ++i)
                            $root.watershed.processor.v1.Timer.encode(message.timers[i], writer.uint32(/* id 2, wireType 2 =*/18).fork(), q + 1).ldelim();
                    if (message.events != null && Object.hasOwnProperty.call(message, "events"))
                        writer.uint32(/* id 3, wireType 0 =*/24).uint32(message.events);
                    if (message.rows != null && Object.hasOwnProperty.call(message, "rows"))
                        writer.uint32(/* id 4, wireType 0 =*/32).uint32(message.rows);
                    if (message.refusals != null && message.refusals.length)
                        for (let i = 0; i < message.refusals.length; ++i)
                            $root.watershed.processor.v1.FoldRefusal.encode(message.refusals[i], writer.uint32(/* id 5, wireType 2 =*/42).fork(), q + 1).ldelim();
                    return writer;
                };

                FoldedKey.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.FoldedKey();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.state = reader.bytes();
                                break;
                            }
                        case 2: {
                                if (!(message.timers && message.timers.length))
                                    message.timers = [];
                                message.timers.push($root.watershed.processor.v1.Timer.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        case 3: {
                                message.events = reader.uint32();
                                break;
                            }
                        case 4: {
                                message.rows = reader.uint32();
                                break;
                            }
                        case 5: {
                                if (!(message.refusals && message.refusals.length))
                                    message.refusals = [];
                                message.refusals.push($root.watershed.processor.v1.FoldRefusal.decode(reader, reader.uint32(), undefined, long + 1));
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return FoldedKey;
            })();

            v1.FoldRefusal = (function() {


                function FoldRefusal(properties) {
                    if (properties)
                        for (let keys = Object.keys(properties), i = 0; i < keys.length; ++i)
                            if (properties[keys[i]] != null && keys[i] !== "__proto__")
                                this[keys[i]] = properties[keys[i]];
                }

                FoldRefusal.prototype.event = 0;

                FoldRefusal.prototype.timer = "";

                FoldRefusal.prototype.reason = "";

                FoldRefusal.prototype.at = $util.Long ? $util.Long.fromBits(0,0,false) : 0;

                FoldRefusal.encode = function encode(message, writer, q) {
                    if (!writer)
                        writer = $Writer.create();
                    if (q === undefined)
                        q = 0;
                    if (q > $util.recursionLimit)
                        throw Error("max depth exceeded");
                    if (message.event != null && Object.hasOwnProperty.call(message, "event"))
                        writer.uint32(/* id 1, wireType 0 =*/8).uint32(message.event);
                    if (message.timer != null && Object.hasOwnProperty.call(message, "timer"))
                        writer.uint32(/* id 2, wireType 2 =*/18).string(message.timer);
                    if (message.reason != null && Object.hasOwnProperty.call(message, "reason"))
                        writer.uint32(/* id 3, wireType 2 =*/26).string(message.reason);
                    if (message.at != null && Object.hasOwnProperty.call(message, "at"))
                        writer.uint32(/* id 4, wireType 0 =*/32).int64(message.at);
                    return writer;
                };

                FoldRefusal.decode = function decode(reader, length, error, long) {
                    if (!(reader instanceof $Reader))
                        reader = $Reader.create(reader);
                    if (long === undefined)
                        long = 0;
                    if (long > $Reader.recursionLimit)
                        throw Error("maximum nesting depth exceeded");
                    let end, message;
                    if (length === undefined)
                        end = reader.len;
                    else {
                        end = reader.pos + length;
                        if (end > reader.len)
                            throw RangeError("index out of range");
                        length = reader.len;
                        reader.len = end;
                    }
                    message = new $root.watershed.processor.v1.FoldRefusal();
                    while (reader.pos < end) {
                        let tag = reader.uint32();
                        if (tag === error)
                            break;
                        switch (tag >>> 3) {
                        case 1: {
                                message.event = reader.uint32();
                                break;
                            }
                        case 2: {
                                message.timer = reader.string();
                                break;
                            }
                        case 3: {
                                message.reason = reader.string();
                                break;
                            }
                        case 4: {
                                message.at = reader.int64();
                                break;
                            }
                        default:
                            reader.skipType(tag & 7, long);
                            break;
                        }
                    }
                    if (length !== undefined) {
                        if (reader.pos !== end)
                            throw RangeError("index out of range");
                        reader.len = length;
                    }
                    return message;
                };

                return FoldRefusal;
            })();

            return v1;
        })();

        return processor;
    })();

    return watershed;
})();

export { $root as default };
