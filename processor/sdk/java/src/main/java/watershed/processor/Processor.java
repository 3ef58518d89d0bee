package watershed.processor;

import java.util.List;

/**
 * Serves functions that Watershed calls.
 *
 * <pre>{@code
 * record Ride(double lat, double lon, double fare) {}
 * record Zone(String zone, double net) {}
 *
 * static Zone zone(Ride ride) { ... } // stays a plain method, which a test calls
 *
 * public static void main(String[] args) {
 *   Processor.serve("zones", Processor.map("zone", 1, Ride.class, Zone.class, Zones::zone));
 * }
 * }</pre>
 *
 * <p>Each component of a record is a field, under its own name or that of its {@link Name}. Its
 * type is {@code String}, {@code long}, {@code int}, {@code double}, {@code boolean} or {@code
 * byte[]}. Use {@code Long}, {@code Integer}, {@code Double} or {@code Boolean} for a field that
 * may be null.
 *
 * <p>An exception makes the record invalid. {@link InvalidException} and {@link
 * UnavailableException} say whose fault it is. All functions are called on one thread.
 */
public final class Processor {
  private Processor() {}

  /** A function of one record. */
  @FunctionalInterface
  public interface Function<I, O> {
    O apply(I record) throws Exception;
  }

  /** A function that gets each key's events in order, and changes the key's state in place. */
  @FunctionalInterface
  public interface Fold<S, I, O> {
    void apply(S state, Event<I> event, Out<O> out) throws Exception;
  }

  /**
   * Defines a function that returns one row for each record, or null to filter it. Raise the
   * version whenever it would answer differently than before.
   *
   * @throws IllegalArgumentException if the name, the version or a type of a field is wrong
   */
  public static <I extends Record, O extends Record> Definition map(
      String name, int version, Class<I> takes, Class<O> gives, Function<I, O> function) {
    return flatMap(
        name,
        version,
        takes,
        gives,
        record -> {
          O row = function.apply(record);
          return row == null ? List.of() : List.of(row);
        });
  }

  /** Like {@link #map}, for a function that returns any number of rows. */
  public static <I extends Record, O extends Record> Definition flatMap(
      String name, int version, Class<I> takes, Class<O> gives, Function<I, List<O>> function) {
    var mapper = new Mapper<>(new Shape<>(takes), new Shape<>(gives), function);
    return new Definition(name, version, mapper, 0);
  }

  /**
   * Defines a fold. Its state is a class with a constructor without arguments, whose fields are
   * stored as JSON after every call. A call that throws changes nothing. Raise the version when the
   * fold can't continue from older states.
   *
   * @throws IllegalArgumentException as {@link #map} does, or if the state can't be stored
   */
  public static <S, I extends Record, O extends Record> Definition fold(
      String name,
      int version,
      Class<S> state,
      Class<I> takes,
      Class<O> gives,
      Fold<S, I, O> fold) {
    var folder = new Folder<>(new States<>(state), new Shape<>(takes), new Shape<>(gives), fold);
    return new Definition(name, version, folder, 0);
  }

  /**
   * Serves functions under the processor's name, on the socket that WATERSHED_SOCKET names. It
   * never returns: the process exits when its standard input closes, if that is a pipe.
   *
   * @throws IllegalArgumentException if there is no function, or two have one name
   */
  public static void serve(String name, Definition... functions) {
    Server.run(name, new Service(name, List.of(functions)));
  }
}
