package watershed.processor;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StatesTest {
  record Route(String from, int stops) {}

  record Plate(String text) {}

  static final class State {
    ZonedDateTime zoned;
    OffsetDateTime offset;
    Map<Route, Long> rides;
    Map<Plate, Long> taxis;
  }

  private final States<State> states = new States<>(State.class);

  @Test
  void zonesAndKeysComeBack() {
    State left = new State();
    left.zoned = ZonedDateTime.parse("2026-03-01T00:30+01:00[Europe/Berlin]");
    left.offset = left.zoned.toOffsetDateTime();
    left.rides = Map.of(new Route("a, \"b\"", 2), 3L);
    left.taxis = Map.of(new Plate("B 1"), 4L);
    State back = states.decode(states.encode(left));
    assertEquals(left.zoned, back.zoned);
    assertEquals(left.offset, back.offset);
    assertEquals(left.rides, back.rides);
    assertEquals(left.taxis, back.taxis);
  }

  @Test
  void aStateOfAnEarlierReleaseIsRead() {
    String stored = "{\"zoned\":\"2026-03-01T00:30:00+01:00\",\"taxis\":{\"B 1\":4}}";
    State back = states.decode(ByteString.copyFromUtf8(stored));
    assertEquals(ZonedDateTime.parse("2026-03-01T00:30+01:00"), back.zoned);
    assertEquals(Map.of(new Plate("B 1"), 4L), back.taxis);
  }
}
