package watershed.processor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.StatusException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import watershed.processor.v1.Processor.Column;
import watershed.processor.v1.Processor.MapRequest;
import watershed.processor.v1.Processor.MapResponse;

class MapperTest {
  record In(int n) {}

  record Row(Integer n, String text) {}

  private static MapResponse answer(Processor.Function<In, List<Row>> function, Column.Builder n)
      throws StatusException {
    return new Mapper<>(new Shape<>(In.class), new Shape<>(Row.class), function)
        .answer(MapRequest.newBuilder().setCount(n.getIntsCount()).addTakes(n).build());
  }

  private static List<String> refusals(MapResponse response) {
    return response.getRefusalsList().stream()
        .map(r -> r.getRecord() + (r.getCertain() ? " certain " : " ") + r.getReason())
        .toList();
  }

  @Test
  void aValueThatItsComponentCannotHoldIsRefusedForCertain() throws StatusException {
    var n = Column.newBuilder().addAllInts(List.of(1L << 31, 0L, -1L << 31)).addNulls(1);
    MapResponse response = answer(in -> List.of(new Row(in.n, "")), n);
    assertEquals(
        List.of(
            "0 certain InvalidException: n is 2147483648, too large for an int: use long",
            "1 certain InvalidException: n is null, and declared as int"),
        refusals(response));
    assertEquals(List.of(-1L << 31), response.getGives(0).getIntsList());
  }

  @Test
  void aRecordWithABadRowGivesNoneOfItsRows() throws StatusException {
    Row good = new Row(null, "🚕");
    List<List<Row>> answers =
        Arrays.asList(
            List.of(good, new Row(1, "🚕".substring(0, 1))),
            Arrays.asList(good, null),
            null,
            List.of(new Row(7, null), good));
    var n = Column.newBuilder().addAllInts(List.of(0L, 1L, 2L, 3L));
    MapResponse response = answer(in -> answers.get(in.n), n);
    assertEquals(
        List.of(
            "0 IllegalArgumentException: text has half of a surrogate pair",
            "1 IllegalArgumentException: a row is null"),
        refusals(response));
    assertEquals(List.of(0, 0, 0, 2), response.getRowsList());
    assertEquals(
        List.of(
            Column.newBuilder().addInts(7).addInts(0).addNulls(1).build(),
            Column.newBuilder().addTexts("").addTexts("🚕").addNulls(0).build()),
        response.getGivesList());
  }

  private static void assertMistake(String says, Executable definition) {
    String said = assertThrows(IllegalArgumentException.class, definition).getMessage();
    assertTrue(said.contains(says), said);
  }

  @Test
  void mistakesAreNamedBeforeAnythingIsServed() {
    record Narrow(float x) {}
    record Twice(long a, @Name("a") long b) {}
    record Empty() {}
    record Raw(byte[] raw) {}
    class Inner {}
    Definition good = Processor.map("f", 1, In.class, In.class, in -> in);
    assertMistake("Narrow.x is a float: want", () -> new Shape<>(Narrow.class));
    assertMistake("Twice.b is named \"a\"", () -> new Shape<>(Twice.class));
    assertMistake("a record with components", () -> new Shape<>(Empty.class));
    assertMistake("version 0", () -> Processor.map("f", 0, In.class, In.class, in -> in));
    assertMistake("maxBatch is 0", () -> good.maxBatch(0));
    assertMistake("two functions named f", () -> new Service("p", List.of(good, good)));
    assertMistake("the state In is a record", () -> new States<>(In.class));
    assertMistake("the state Inner must be a static class", () -> new States<>(Inner.class));
    assertMistake(
        "hold no byte[]",
        () -> Processor.fold("f", 1, Object.class, In.class, Raw.class, (s, e, out) -> {}));
  }
}
