package checks;

import static watershed.processor.Processor.flatMap;
import static watershed.processor.Processor.fold;
import static watershed.processor.Processor.map;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.stream.LongStream;
import watershed.processor.Event;
import watershed.processor.InvalidException;
import watershed.processor.Name;
import watershed.processor.Out;
import watershed.processor.Processor;
import watershed.processor.UnavailableException;

/** The processor whose answers `watershed processor test` knows: see processor/conformance. */
final class Conformance {
  private Conformance() {}

  record All(String text, Long whole, Double real, Boolean truth, byte[] raw) {}

  record Upto(long upto) {}

  record Counted(long n) {}

  record Line(String line) {}

  record Fault(String on) {
    Fault {
      if (on == null) {
        throw new InvalidException("on is null");
      }
    }
  }

  record Order(@Name("do") String what, long n) {}

  record Told(String what, double n) {}

  static final class Tally {
    long sum;
    String pad;
    Object lost;
  }

  static List<Counted> count(Upto record) {
    if (record.upto < 0 || record.upto > 10_000) {
      throw new IllegalArgumentException("upto is out of range");
    }
    return LongStream.range(0, record.upto).mapToObj(Counted::new).toList();
  }

  static Line say(Line record) {
    System.out.println(record.line);
    return record;
  }

  static Fault fail(Fault record) throws IOException {
    switch (record.on) {
      case "no end" -> {
        System.out.println("begun");
        while (true) {
          Thread.onSpinWait();
        }
      }
      case "unavailable" -> throw new UnavailableException("try later");
      case "missing file" -> throw new NoSuchFileException("missing file");
      case "invalid" -> throw new InvalidException("as told", new TimeoutException());
      case "full disk" ->
          throw new UncheckedIOException("keep it", new IOException("No space left on device"));
      default -> {
        return record;
      }
    }
  }

  static void script(Tally state, Event<Order> event, Out<Told> out) throws InterruptedException {
    if (event.record() == null) {
      out.give(new Told("timer " + event.timer(), event.time()));
      switch (event.timer()) {
        case "loop" -> out.timer("loop", event.time());
        case "twice" -> out.timer("last", event.time() + 10);
        default -> {}
      }
      return;
    }
    long n = event.record().n;
    String[] words = Objects.requireNonNullElse(event.record().what, "").split(" ", 2);
    switch (words[0]) {
      case "add", "raise" -> {
        state.sum += n;
        out.give(new Told("sum", state.sum));
        if (words[0].equals("raise")) {
          out.timer("never", n);
          throw new IllegalStateException("as told");
        }
      }
      case "set" -> out.timer(words[1], n);
      case "cancel" -> out.cancel(words[1]);
      case "forget" -> out.forget();
      case "timers" ->
          LongStream.range(0, n).forEach(i -> out.timer("" + i, event.time() + 1_000_000));
      case "say" ->
          out.give(new Told(event.key().get("k") + (event.late() ? " late" : ""), event.time()));
      case "grow" -> state.pad = "x".repeat((int) n);
      case "lose" -> state.lost = n;
      case "rows" -> LongStream.range(0, n).forEach(i -> out.give(new Told("", 0)));
      case "nan" -> out.give(new Told("", Double.NaN));
      case "sleep" -> Thread.sleep(n);
      default -> {}
    }
  }

  public static void main(String[] args) {
    Processor.serve(
        "conformance",
        map("echo", 1, All.class, All.class, record -> record),
        flatMap("count", 2, Upto.class, Counted.class, Conformance::count),
        map("say", 1, Line.class, Line.class, Conformance::say),
        map("fail", 1, Fault.class, Fault.class, Conformance::fail).maxBatch(1000),
        fold("script", 3, Tally.class, Order.class, Told.class, Conformance::script));
  }
}
