from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
TYPE_BOOL: Type
TYPE_BYTES: Type
TYPE_FLOAT: Type
TYPE_INT: Type
TYPE_TEXT: Type
TYPE_UNSPECIFIED: Type

class Column(_message.Message):
    __slots__ = ["blobs", "bools", "floats", "ints", "nulls", "texts"]
    BLOBS_FIELD_NUMBER: _ClassVar[int]
    BOOLS_FIELD_NUMBER: _ClassVar[int]
    FLOATS_FIELD_NUMBER: _ClassVar[int]
    INTS_FIELD_NUMBER: _ClassVar[int]
    NULLS_FIELD_NUMBER: _ClassVar[int]
    TEXTS_FIELD_NUMBER: _ClassVar[int]
    blobs: _containers.RepeatedScalarFieldContainer[bytes]
    bools: _containers.RepeatedScalarFieldContainer[bool]
    floats: _containers.RepeatedScalarFieldContainer[float]
    ints: _containers.RepeatedScalarFieldContainer[int]
    nulls: _containers.RepeatedScalarFieldContainer[int]
    texts: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, texts: _Optional[_Iterable[str]] = ..., ints: _Optional[_Iterable[int]] = ..., floats: _Optional[_Iterable[float]] = ..., bools: _Optional[_Iterable[bool]] = ..., blobs: _Optional[_Iterable[bytes]] = ..., nulls: _Optional[_Iterable[int]] = ...) -> None: ...

class DescribeRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DescribeResponse(_message.Message):
    __slots__ = ["build", "folds", "functions", "name", "sdk"]
    BUILD_FIELD_NUMBER: _ClassVar[int]
    FOLDS_FIELD_NUMBER: _ClassVar[int]
    FUNCTIONS_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    SDK_FIELD_NUMBER: _ClassVar[int]
    build: str
    folds: _containers.RepeatedCompositeFieldContainer[Function]
    functions: _containers.RepeatedCompositeFieldContainer[Function]
    name: str
    sdk: str
    def __init__(self, name: _Optional[str] = ..., functions: _Optional[_Iterable[_Union[Function, _Mapping]]] = ..., sdk: _Optional[str] = ..., build: _Optional[str] = ..., folds: _Optional[_Iterable[_Union[Function, _Mapping]]] = ...) -> None: ...

class Field(_message.Message):
    __slots__ = ["name", "type"]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    name: str
    type: Type
    def __init__(self, name: _Optional[str] = ..., type: _Optional[_Union[Type, str]] = ...) -> None: ...

class FoldKey(_message.Message):
    __slots__ = ["end", "events", "key", "state", "timers", "touched"]
    END_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TIMERS_FIELD_NUMBER: _ClassVar[int]
    TOUCHED_FIELD_NUMBER: _ClassVar[int]
    end: int
    events: int
    key: str
    state: bytes
    timers: _containers.RepeatedCompositeFieldContainer[Timer]
    touched: int
    def __init__(self, key: _Optional[str] = ..., state: _Optional[bytes] = ..., timers: _Optional[_Iterable[_Union[Timer, _Mapping]]] = ..., events: _Optional[int] = ..., end: _Optional[int] = ..., touched: _Optional[int] = ...) -> None: ...

class FoldRefusal(_message.Message):
    __slots__ = ["at", "event", "reason", "timer"]
    AT_FIELD_NUMBER: _ClassVar[int]
    EVENT_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    TIMER_FIELD_NUMBER: _ClassVar[int]
    at: int
    event: int
    reason: str
    timer: str
    def __init__(self, event: _Optional[int] = ..., timer: _Optional[str] = ..., reason: _Optional[str] = ..., at: _Optional[int] = ...) -> None: ...

class FoldRequest(_message.Message):
    __slots__ = ["function", "keys", "past", "places", "takes", "times", "version"]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    PAST_FIELD_NUMBER: _ClassVar[int]
    PLACES_FIELD_NUMBER: _ClassVar[int]
    TAKES_FIELD_NUMBER: _ClassVar[int]
    TIMES_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    function: str
    keys: _containers.RepeatedCompositeFieldContainer[FoldKey]
    past: int
    places: Column
    takes: _containers.RepeatedCompositeFieldContainer[Column]
    times: Column
    version: int
    def __init__(self, function: _Optional[str] = ..., version: _Optional[int] = ..., keys: _Optional[_Iterable[_Union[FoldKey, _Mapping]]] = ..., times: _Optional[_Union[Column, _Mapping]] = ..., places: _Optional[_Union[Column, _Mapping]] = ..., takes: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., past: _Optional[int] = ...) -> None: ...

class FoldResponse(_message.Message):
    __slots__ = ["gives", "keys", "times", "warnings"]
    GIVES_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    TIMES_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    gives: _containers.RepeatedCompositeFieldContainer[Column]
    keys: _containers.RepeatedCompositeFieldContainer[FoldedKey]
    times: Column
    warnings: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, keys: _Optional[_Iterable[_Union[FoldedKey, _Mapping]]] = ..., times: _Optional[_Union[Column, _Mapping]] = ..., gives: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., warnings: _Optional[_Iterable[str]] = ...) -> None: ...

class FoldedKey(_message.Message):
    __slots__ = ["events", "refusals", "rows", "state", "timers"]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    REFUSALS_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    TIMERS_FIELD_NUMBER: _ClassVar[int]
    events: int
    refusals: _containers.RepeatedCompositeFieldContainer[FoldRefusal]
    rows: int
    state: bytes
    timers: _containers.RepeatedCompositeFieldContainer[Timer]
    def __init__(self, state: _Optional[bytes] = ..., timers: _Optional[_Iterable[_Union[Timer, _Mapping]]] = ..., events: _Optional[int] = ..., rows: _Optional[int] = ..., refusals: _Optional[_Iterable[_Union[FoldRefusal, _Mapping]]] = ...) -> None: ...

class Function(_message.Message):
    __slots__ = ["gives", "max_batch", "name", "takes", "version"]
    GIVES_FIELD_NUMBER: _ClassVar[int]
    MAX_BATCH_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    TAKES_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    gives: _containers.RepeatedCompositeFieldContainer[Field]
    max_batch: int
    name: str
    takes: _containers.RepeatedCompositeFieldContainer[Field]
    version: int
    def __init__(self, name: _Optional[str] = ..., version: _Optional[int] = ..., takes: _Optional[_Iterable[_Union[Field, _Mapping]]] = ..., gives: _Optional[_Iterable[_Union[Field, _Mapping]]] = ..., max_batch: _Optional[int] = ...) -> None: ...

class MapRequest(_message.Message):
    __slots__ = ["count", "function", "recorded", "takes", "version"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    RECORDED_FIELD_NUMBER: _ClassVar[int]
    TAKES_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    count: int
    function: str
    recorded: bool
    takes: _containers.RepeatedCompositeFieldContainer[Column]
    version: int
    def __init__(self, function: _Optional[str] = ..., version: _Optional[int] = ..., count: _Optional[int] = ..., takes: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., recorded: bool = ...) -> None: ...

class MapResponse(_message.Message):
    __slots__ = ["count", "gives", "refusals", "rows"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    GIVES_FIELD_NUMBER: _ClassVar[int]
    REFUSALS_FIELD_NUMBER: _ClassVar[int]
    ROWS_FIELD_NUMBER: _ClassVar[int]
    count: int
    gives: _containers.RepeatedCompositeFieldContainer[Column]
    refusals: _containers.RepeatedCompositeFieldContainer[Refusal]
    rows: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, count: _Optional[int] = ..., gives: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., rows: _Optional[_Iterable[int]] = ..., refusals: _Optional[_Iterable[_Union[Refusal, _Mapping]]] = ...) -> None: ...

class Refusal(_message.Message):
    __slots__ = ["certain", "reason", "record"]
    CERTAIN_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    RECORD_FIELD_NUMBER: _ClassVar[int]
    certain: bool
    reason: str
    record: int
    def __init__(self, record: _Optional[int] = ..., reason: _Optional[str] = ..., certain: bool = ...) -> None: ...

class Timer(_message.Message):
    __slots__ = ["at", "name"]
    AT_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    at: int
    name: str
    def __init__(self, name: _Optional[str] = ..., at: _Optional[int] = ...) -> None: ...

class Type(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
