package watershed.processor;

import io.grpc.Status;
import io.grpc.StatusException;
import java.lang.reflect.InvocationTargetException;
import java.util.BitSet;
import java.util.List;
import watershed.processor.v1.Processor.Column;

/** Makes records from the columns of one request. */
final class Reader<I> {
  private final Shape<I> shape;
  private final List<Column> columns;
  private final BitSet[] nulls;

  /** Checks that the columns have a value of the right type for each field and record. */
  Reader(Shape<I> shape, List<Column> columns, long count) throws StatusException {
    this.shape = shape;
    this.columns = columns;
    nulls = new BitSet[columns.size()];
    for (int i = 0; i < nulls.length; i++) {
      Shape.Component field = shape.components.get(i);
      int values = field.kind().count(columns.get(i));
      if (values != count) {
        throw misfit(field.name() + ": " + values + " values for " + count + " records");
      }
      nulls[i] = new BitSet();
      for (int row : columns.get(i).getNullsList()) {
        if (row < 0 || row >= count) {
          throw misfit(field.name() + ": a null at " + row + " of " + count + " records");
        }
        nulls[i].set(row);
      }
    }
  }

  static StatusException misfit(String what) {
    return Status.INVALID_ARGUMENT.withDescription(what).asException();
  }

  /** Returns a record. It throws what the record's constructor throws. */
  I read(int row) throws Throwable {
    Object[] values = new Object[nulls.length];
    for (int i = 0; i < values.length; i++) {
      Shape.Component field = shape.components.get(i);
      if (!nulls[i].get(row)) {
        values[i] = field.kind().read(field.name(), columns.get(i), row);
      } else if (field.accessor().getReturnType().isPrimitive()) {
        throw new InvalidException(
            field.name() + " is null, and declared as " + field.accessor().getReturnType());
      }
    }
    try {
      return shape.constructor.newInstance(values);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
