package watershed.processor;

import java.util.Map;

/**
 * What a fold is called for: a record, or a timer that has fired.
 *
 * @param key the members of the job's key by name: null, Boolean, String, Long, or BigDecimal for
 *     other numbers
 * @param time milliseconds of event time: the record's own, or what the timer was set for
 * @param record null for a timer
 * @param timer its name; null for a record
 * @param late the record is folded after its time: later events may have come before it
 */
public record Event<I>(Map<String, Object> key, long time, I record, String timer, boolean late) {
  /** Returns the event of a record that is on time, as a test needs it. */
  public static <I> Event<I> ofRecord(Map<String, Object> key, long time, I record) {
    return new Event<>(key, time, record, null, false);
  }

  /** Returns the event of a timer. */
  public static <I> Event<I> ofTimer(Map<String, Object> key, long time, String timer) {
    return new Event<>(key, time, null, timer, false);
  }
}
