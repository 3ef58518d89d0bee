package checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static watershed.processor.Processor.flatMap;
import static watershed.processor.Processor.fold;

import java.util.List;
import java.util.UUID;
import java.util.stream.LongStream;
import java.util.zip.CRC32;
import watershed.processor.Event;
import watershed.processor.Out;
import watershed.processor.Processor;

/**
 * The functions of the partition tests' workloads `functions` and `folds`. Their checkers compare
 * the rows with those of the originals in jepsen/internal/workload. jepsen/java.sh runs this.
 */
final class Jepsen {
  private Jepsen() {}

  record Whole(String id, String k, long v, String poison) {}

  record Part(String part, long w) {}

  static List<Part> split(Whole r) {
    if (r.poison.equals(r.id)) {
      Runtime.getRuntime().halt(3);
    }
    if (r.v % 29 == 1) {
      throw new IllegalArgumentException("refused");
    }
    return LongStream.range(0, (r.v + 30) % 3)
        .mapToObj(i -> new Part(r.k.concat("/" + i), r.v * (i + 1)))
        .toList();
  }

  record Taken(String id, long v, long unit) {}

  record Link(String cause, long events, long hash) {}

  static final class Chain {
    long events;
    long hash;
    long unit;
  }

  static void chain(Chain s, Event<Taken> e, Out<Link> out) {
    Taken r = e.record();
    String cause = r == null ? e.timer() : r.id;
    if (r != null) {
      s.events++;
      s.unit = r.unit;
    }
    var crc = new CRC32();
    crc.update((s.hash + " " + cause + " " + e.time() + " " + e.late() + "\n").getBytes(UTF_8));
    s.hash = crc.getValue();
    if (r == null || r.v % 2 == 0) {
      out.give(new Link(cause, s.events, s.hash));
    }
    long tick = e.time() + s.unit * 13 / 10;
    if (r == null) {
      if (cause.equals("quiet") && s.events % 5 == 0) {
        out.forget();
      } else if (cause.equals("tick") && s.hash % 3 != 0) {
        out.timer("tick", tick);
      }
    } else if (r.v % 29 == 1) {
      throw new IllegalArgumentException("refused"); // the change of the state must not count
    } else if (r.v > 60) {
      out.timer("tick", tick);
    } else if (r.v < -10) {
      out.cancel("tick");
    } else {
      out.timer("quiet", e.time() + s.unit * 7 / 10);
    }
  }

  record Throw(String cause, String token, String previous) {}

  static final class Dice {
    String last = "";
  }

  static void dice(Dice s, Event<Taken> e, Out<Throw> out) {
    String token = UUID.randomUUID().toString();
    out.give(new Throw(e.record() == null ? "" : e.record().id, token, s.last));
    if (e.record() != null) {
      out.timer("quiet", e.time() + e.record().unit * 3 / 2);
    }
    s.last = token;
  }

  public static void main(String[] args) {
    Processor.serve(
        "jepsen",
        flatMap("split", 1, Whole.class, Part.class, Jepsen::split),
        fold("chain", 1, Chain.class, Taken.class, Link.class, Jepsen::chain),
        fold("dice", 1, Dice.class, Taken.class, Throw.class, Jepsen::dice));
  }
}
