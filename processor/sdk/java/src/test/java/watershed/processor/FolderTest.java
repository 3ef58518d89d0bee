package watershed.processor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.StatusException;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import watershed.processor.v1.Processor.Column;
import watershed.processor.v1.Processor.FoldKey;
import watershed.processor.v1.Processor.FoldRequest;
import watershed.processor.v1.Processor.FoldResponse;

class FolderTest {
  record In(long n) {}

  interface Vehicle {}

  record Taxi(String plate) implements Vehicle {}

  static final class State {
    private final List<Taxi> taxis = new ArrayList<>();
    long limit = 5;
    Instant seen;
    BigDecimal sum;
    Deque<Long> recent = new ArrayDeque<>();
    Set<Long> ids = new HashSet<>();
    Map<Long, String> names = new HashMap<>();
    TreeMap<Long, String> sorted;
    Object any;
    Vehicle vehicle;
    transient int cache;

    public long getTwice() {
      throw new AssertionError("a getter is no part of the state");
    }
  }

  /** Folds one event, from a stored state. */
  private static FoldResponse fold(ByteString stored, Consumer<State> call) throws StatusException {
    var zero = Column.newBuilder().addInts(0);
    var key = FoldKey.newBuilder().setKey("{}").setState(stored).setEvents(1);
    var request =
        FoldRequest.newBuilder().addKeys(key).addTakes(zero).setTimes(zero).setPlaces(zero);
    var shape = new Shape<>(In.class);
    return new Folder<>(new States<>(State.class), shape, shape, (s, event, out) -> call.accept(s))
        .answer(request.build());
  }

  private static FoldResponse fold(Consumer<State> call) throws StatusException {
    return fold(ByteString.EMPTY, call);
  }

  private static State stateOf(FoldResponse response) {
    return new States<>(State.class).decode(response.getKeys(0).getState());
  }

  @Test
  void aStateComesBackAsItWasLeft() throws StatusException {
    FoldResponse response =
        fold(state -> {
          state.taxis.add(new Taxi("🚕"));
          state.limit = 0;
          state.seen = Instant.ofEpochSecond(1, 2);
          state.sum = new BigDecimal("0.10");
          state.recent.add(1L);
          state.ids.add(2L);
          state.names.put(3L, null);
          state.sorted = new TreeMap<>(Map.of(10L, "a", 9L, "b"));
          state.cache = 1;
        });
    assertEquals(List.of(), response.getKeys(0).getRefusalsList());
    assertEquals(List.of(), response.getWarningsList());
    State s = stateOf(response);
    assertEquals(
        "[[Taxi[plate=🚕]], 0, 1970-01-01T00:00:01.000000002Z, 0.10, [1], [2], {3=null},"
            + " {9=b, 10=a}, 0]",
        List.of(s.taxis, s.limit, s.seen, s.sum, s.recent, s.ids, s.names, s.sorted, s.cache)
            .toString());
  }

  @Test
  void theInitialStateIsNotStored() throws StatusException {
    assertEquals(ByteString.EMPTY, fold(state -> state.cache++).getKeys(0).getState());
  }

  @Test
  void fieldsMayBeAddedAndRemoved() throws StatusException {
    var old = ByteString.copyFromUtf8("{\"gone\":1,\"ids\":[4]}");
    State state = stateOf(fold(old, s -> s.ids.add(s.limit)));
    assertEquals(Set.of(4L, 5L), state.ids);
  }

  @Test
  void whatJsonChangesIsWarnedOf() throws StatusException {
    Map<String, Consumer<State>> cases =
        Map.of(
            "state.any holds Long, and comes back from JSON as Integer", s -> s.any = 1L,
            "state.any[...] holds Taxi", s -> s.any = List.of(new Taxi("")),
            "state.any has a key that JSON changes", s -> s.any = Map.of(1, ""),
            "state.names loses its order", s -> s.names = new TreeMap<>(),
            "state.sorted loses its order",
                s -> s.sorted = new TreeMap<>(Comparator.reverseOrder()));
    for (var c : cases.entrySet()) {
      List<String> warnings = fold(c.getValue()).getWarningsList();
      assertTrue(warnings.size() == 1 && warnings.get(0).startsWith(c.getKey()), "" + warnings);
    }
  }

  @Test
  void aCallThatLeavesAnUnreadableStateIsRefusedAndChangesNothing() throws StatusException {
    Consumer<State> spoil =
        state -> {
          state.limit = 100;
          state.vehicle = new Taxi("");
        };
    FoldResponse response = fold(spoil);
    assertEquals(ByteString.EMPTY, response.getKeys(0).getState());
    String reason = response.getKeys(0).getRefusals(0).getReason();
    assertTrue(reason.contains("can't be read") && reason.contains("Vehicle"), reason);
  }

  @Test
  void theNumbersOfAKeyAreLongsOrExact() throws StatusException {
    Map<String, Object> key = States.key("{\"a\":1,\"b\":0.1,\"c\":100000000000000000000}");
    assertEquals(
        Map.of("a", 1L, "b", new BigDecimal("0.1"), "c", new BigDecimal("100000000000000000000")),
        key);
    assertThrows(StatusException.class, () -> States.key("null"));
    assertThrows(StatusException.class, () -> States.key("[]"));
  }
}
