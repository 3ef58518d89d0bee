package watershed.processor;

import com.google.protobuf.ByteString;
import watershed.processor.v1.Processor.Column;
import watershed.processor.v1.Processor.Type;

/** A field's type, in Java and in a column. */
enum Kind {
  STRING(Type.TYPE_TEXT, "", String.class),
  LONG(Type.TYPE_INT, 0L, long.class),
  INT(Type.TYPE_INT, 0, int.class),
  DOUBLE(Type.TYPE_FLOAT, 0.0, double.class),
  BOOLEAN(Type.TYPE_BOOL, false, boolean.class),
  BYTES(Type.TYPE_BYTES, new byte[0], byte[].class);

  final Type type;
  private final Object zero; // stands for a null
  private final Class<?> plain;

  Kind(Type type, Object zero, Class<?> plain) {
    this.type = type;
    this.zero = zero;
    this.plain = plain;
  }

  /** Returns the kind of a class, or null if no column can hold it. */
  static Kind of(Class<?> declared) {
    for (Kind kind : values()) {
      if (declared == kind.plain || declared == kind.zero.getClass()) {
        return kind;
      }
    }
    return null;
  }

  int count(Column column) {
    return switch (this) {
      case STRING -> column.getTextsCount();
      case LONG, INT -> column.getIntsCount();
      case DOUBLE -> column.getFloatsCount();
      case BOOLEAN -> column.getBoolsCount();
      case BYTES -> column.getBlobsCount();
    };
  }

  Object read(String field, Column column, int row) {
    return switch (this) {
      case STRING -> column.getTexts(row);
      case LONG -> column.getInts(row);
      case INT -> narrow(field, column.getInts(row));
      case DOUBLE -> column.getFloats(row);
      case BOOLEAN -> column.getBools(row);
      case BYTES -> column.getBlobs(row).toByteArray();
    };
  }

  private static int narrow(String field, long value) {
    if ((int) value != value) {
      throw new InvalidException(field + " is " + value + ", too large for an int: use long");
    }
    return (int) value;
  }

  void append(Column.Builder column, Object value) {
    if (value == null) {
      value = zero;
    }
    switch (this) {
      case STRING -> column.addTexts((String) value);
      case LONG, INT -> column.addInts(((Number) value).longValue());
      case DOUBLE -> column.addFloats((Double) value);
      case BOOLEAN -> column.addBools((Boolean) value);
      case BYTES -> column.addBlobs(ByteString.copyFrom((byte[]) value));
    }
  }
}
