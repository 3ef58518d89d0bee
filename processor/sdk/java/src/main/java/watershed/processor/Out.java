package watershed.processor;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;

/**
 * Collects the effects of one call of a fold, other than changes to the state. A test can pass a
 * new one, and inspect it.
 */
public final class Out<O> {
  private final List<O> rows = new ArrayList<>();
  private final Map<String, OptionalLong> timers = new LinkedHashMap<>();
  private boolean forgotten;

  public Out() {}

  /** Sends a row to the job's sinks. */
  public void give(O row) {
    rows.add(row);
  }

  /**
   * Schedules a call of the fold for when event time reaches {@code at}, or next if it has already.
   * Setting a timer again moves it.
   */
  public void timer(String name, long at) {
    timers.put(Objects.requireNonNull(name, "a timer's name"), OptionalLong.of(at));
  }

  /** Removes a timer, if it is set. */
  public void cancel(String name) {
    timers.put(Objects.requireNonNull(name, "a timer's name"), OptionalLong.empty());
  }

  /** Drops the key's state and all its timers when the call ends. Its rows are still sent. */
  public void forget() {
    forgotten = true;
  }

  /** Returns the rows that were given. */
  public List<O> rows() {
    return Collections.unmodifiableList(rows);
  }

  /** Returns the timers that were set, with their times, and those cancelled, without one. */
  public Map<String, OptionalLong> timers() {
    return Collections.unmodifiableMap(timers);
  }

  /** Reports whether {@link #forget} was called. */
  public boolean forgotten() {
    return forgotten;
  }
}
