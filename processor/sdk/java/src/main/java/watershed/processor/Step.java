package watershed.processor;

import com.google.protobuf.ByteString;
import io.grpc.StatusException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import watershed.processor.v1.Processor.Column;
import watershed.processor.v1.Processor.FoldKey;
import watershed.processor.v1.Processor.FoldRefusal;
import watershed.processor.v1.Processor.FoldRequest;
import watershed.processor.v1.Processor.FoldResponse;
import watershed.processor.v1.Processor.FoldedKey;
import watershed.processor.v1.Processor.Timer;

/** Answers one request to a fold. FoldRequest has the rules. */
final class Step<S, I, O> {
  private static final int MAX_TIMERS = 256;
  private static final int MAX_NAME = 128; // bytes
  private static final int MAX_GIVEN = 128 << 10; // bytes of the rows of one call
  private static final long LAST_TIME = 253_402_300_799_999L;
  private static final int ENOUGH_BYTES = 4 << 20; // of a response
  private static final long ENOUGH_NANOS = 1_000_000_000;
  private static final int MAX_WARNINGS = 8;
  private static final int MAX_WARNING = 400; // bytes

  private final Folder<S, I, O> folder;
  private final FoldRequest request;
  private final Reader<I> reader;
  private final Writer<O> writer;
  private final Column.Builder times = Column.newBuilder();
  private final Set<String> warnings = new LinkedHashSet<>();
  private final long began = System.nanoTime();
  private long size;
  private boolean enough;

  // The current key's, as the last call left them.
  private ByteString stored;
  private S decoded; // from stored; null once a call has had it
  private Map<String, Long> timers;

  Step(Folder<S, I, O> folder, FoldRequest request) throws StatusException {
    long count = 0;
    for (FoldKey key : request.getKeysList()) {
      count += Integer.toUnsignedLong(key.getEvents());
    }
    if (request.getTimes().getIntsCount() != count || request.getPlaces().getIntsCount() != count) {
      throw Reader.misfit("the times and places are not those of " + count + " events");
    }
    this.folder = folder;
    this.request = request;
    reader = new Reader<>(folder.takes(), request.getTakesList(), count);
    writer = new Writer<>(folder.gives());
  }

  FoldResponse answer() throws StatusException {
    var response = FoldResponse.newBuilder();
    for (int i = 0, first = 0; i < request.getKeysCount() && !enough; i++) {
      response.addKeys(fold(request.getKeys(i), first));
      first += request.getKeys(i).getEvents();
    }
    return response.setTimes(times).addAllGives(writer.columns()).addAllWarnings(warnings).build();
  }

  /** Folds a key whose first event is at that index in the request. */
  private FoldedKey.Builder fold(FoldKey asked, int first) throws StatusException {
    Map<String, Object> key = States.key(asked.getKey());
    stored = asked.getState();
    decoded = null;
    timers = new HashMap<>();
    asked.getTimersList().forEach(timer -> timers.put(timer.getName(), timer.getAt()));
    long touched =
        asked.hasTouched() ? asked.getTouched() : Long.MIN_VALUE; // overdue ones fire then
    var done = FoldedKey.newBuilder();
    int rowsBefore = times.getIntsCount();
    while (!enough) {
      int index = first + done.getEvents();
      boolean hasEvent = done.getEvents() < asked.getEvents();
      long upto = hasEvent ? request.getPlaces().getInts(index) : asked.getEnd() - 1;
      String timer = firstTimer();
      if (timer != null && Math.max(timers.get(timer), touched) <= upto) {
        long due = timers.remove(timer);
        long now = Math.max(due, touched);
        try {
          call(Event.ofTimer(key, due, timer), now);
        } catch (Throwable error) {
          done.addRefusals(refusal(error).setTimer(timer).setAt(now));
        }
      } else if (hasEvent) {
        long time = request.getTimes().getInts(index);
        touched = upto;
        try {
          call(new Event<>(key, time, reader.read(index), null, time < upto), upto);
        } catch (Throwable error) {
          done.addRefusals(refusal(error).setEvent(done.getEvents()));
        }
        done.setEvents(done.getEvents() + 1);
      } else {
        break;
      }
      enough = size > ENOUGH_BYTES || System.nanoTime() - began > ENOUGH_NANOS;
    }
    timers.forEach((name, at) -> done.addTimers(Timer.newBuilder().setName(name).setAt(at)));
    size += stored.size() + timers.size() * (MAX_NAME + 16L);
    return done.setState(stored).setRows(times.getIntsCount() - rowsBefore);
  }

  private FoldRefusal.Builder refusal(Throwable error) {
    size += Failure.MAX_REASON + MAX_NAME;
    return FoldRefusal.newBuilder().setReason(Failure.of(error, false).reason());
  }

  private String firstTimer() {
    String first = null;
    long due = 0;
    for (Map.Entry<String, Long> timer : timers.entrySet()) {
      long at = timer.getValue();
      if (first == null || at < due || (at == due && Texts.compare(timer.getKey(), first) < 0)) {
        first = timer.getKey();
        due = at;
      }
    }
    return first;
  }

  /** Calls the fold at the time now and keeps its effects, or throws why they are discarded. */
  private void call(Event<I> event, long now) throws Throwable {
    S state = decoded == null ? folder.states().decode(stored) : decoded;
    decoded = null;
    var out = new Out<O>();
    folder.fold().apply(state, event, out);
    List<Object[]> rows = writer.values(out.rows());
    long given = sizeOf(rows);
    if (out.forgotten()) {
      stored = ByteString.EMPTY;
      timers = new HashMap<>();
    } else {
      Map<String, Long> next = timed(out.timers(), event, now);
      ByteString encoded = folder.states().encode(state);
      // A state that can't be read would refuse all later events of its key.
      S again = folder.states().decode(encoded);
      String change = Changes.between(state, again);
      if (change != null && warnings.size() < MAX_WARNINGS) {
        warnings.add(Texts.cut("state" + change, MAX_WARNING));
      }
      stored = encoded;
      decoded = again;
      timers = next;
    }
    writer.append(rows);
    rows.forEach(row -> times.addInts(now));
    size += given + 8L * rows.size();
  }

  /** Checks the rows of one call, and returns their size. */
  private long sizeOf(List<Object[]> rows) {
    long given = 0;
    for (Object[] row : rows) {
      for (int i = 0; i < row.length; i++) {
        given += 8 + (row[i] instanceof String text ? Texts.size(text) : 0);
        if (row[i] instanceof Double number && !Double.isFinite(number)) {
          throw new IllegalArgumentException(
              folder.gives().components.get(i).name() + ": " + number + " is no finite number");
        }
      }
    }
    if (given > MAX_GIVEN) {
      throw new IllegalArgumentException("gave more than " + MAX_GIVEN + " bytes of rows");
    }
    return given;
  }

  /** Returns the timers after a call that was made at now. */
  private Map<String, Long> timed(Map<String, OptionalLong> changes, Event<I> event, long now) {
    if (changes.isEmpty()) {
      return timers;
    }
    var next = new HashMap<>(timers);
    // Only a record may reach into the past, or a timer could set itself for ever.
    long after = event.time() - (event.timer() == null ? request.getPast() : 0);
    for (Map.Entry<String, OptionalLong> change : changes.entrySet()) {
      String name = change.getKey();
      if (change.getValue().isEmpty()) {
        next.remove(name);
        continue;
      }
      long at = change.getValue().getAsLong();
      if (Texts.size(name) < 1 || Texts.size(name) > MAX_NAME) {
        throw new IllegalArgumentException(
            "a timer's name must be UTF-8 text of 1 to %s bytes, not \"%.60s\""
                .formatted(MAX_NAME, name));
      }
      if (at <= after || at > LAST_TIME) {
        throw new IllegalArgumentException(
            "the timer %s is set for %s: want milliseconds after %s; the event's time is %s"
                .formatted(name, at, after, event.time()));
      }
      next.put(name, request.getPast() == 0 ? Math.max(at, now) : at);
    }
    if (next.size() > MAX_TIMERS) {
      throw new IllegalArgumentException("the key has more than " + MAX_TIMERS + " timers");
    }
    return next;
  }
}
