package watershed.processor;

import java.lang.reflect.InvocationTargetException;
import java.util.ArrayList;
import java.util.List;
import watershed.processor.v1.Processor.Column;

/** Collects the rows of one response in columns. */
final class Writer<O> {
  private final Shape<O> shape;
  private final List<Column.Builder> columns = new ArrayList<>();
  private int rows;

  Writer(Shape<O> shape) {
    this.shape = shape;
    shape.components.forEach(c -> columns.add(Column.newBuilder()));
  }

  /**
   * Returns the values of one call's rows. All that can fail happens here, so that the columns get
   * all of these rows or none.
   */
  List<Object[]> values(List<O> given) throws Throwable {
    List<Object[]> all = new ArrayList<>(given.size());
    for (O row : given) {
      if (row == null) {
        throw new IllegalArgumentException("a row is null");
      }
      Object[] values = new Object[columns.size()];
      for (int i = 0; i < values.length; i++) {
        Shape.Component field = shape.components.get(i);
        try {
          values[i] = field.accessor().invoke(row);
        } catch (InvocationTargetException e) {
          throw e.getCause();
        }
        if (values[i] instanceof String text && Texts.size(text) < 0) {
          throw new IllegalArgumentException(field.name() + " has half of a surrogate pair");
        }
      }
      all.add(values);
    }
    return all;
  }

  void append(List<Object[]> all) {
    for (Object[] values : all) {
      for (int i = 0; i < values.length; i++) {
        if (values[i] == null) {
          columns.get(i).addNulls(rows);
        }
        shape.components.get(i).kind().append(columns.get(i), values[i]);
      }
      rows++;
    }
  }

  List<Column> columns() {
    return columns.stream().map(Column.Builder::build).toList();
  }
}
