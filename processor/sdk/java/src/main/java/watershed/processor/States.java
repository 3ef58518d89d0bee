package watershed.processor;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.google.protobuf.ByteString;
import io.grpc.StatusException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Collections;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.json.JsonMapper;

/** Stores a fold's states as JSON. */
final class States<S> {
  private static final int MAX_STATE = 64 << 10; // bytes

  /** A state is its fields, private and final ones too. Its methods don't count. */
  static final JsonMapper JSON =
      JsonMapper.builder()
          .changeDefaultVisibility(v ->
              v.withFieldVisibility(Visibility.ANY)
                  .withGetterVisibility(Visibility.NONE)
                  .withIsGetterVisibility(Visibility.NONE)
                  .withSetterVisibility(Visibility.NONE))
          .enable(MapperFeature.ALLOW_FINAL_FIELDS_AS_MUTATORS)
          .enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
          .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
          .addModule(new RecordKeys())
          .build();

  private static final ObjectReader KEYS =
      JSON.readerForMapOf(Object.class).with(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS);

  private final ObjectReader reader;
  private final ByteString initial; // need not be stored

  States(Class<S> type) {
    if (type.isRecord()) {
      throw new IllegalArgumentException(
          "the state %s is a record, which a fold can't change: make it a class"
              .formatted(type.getSimpleName()));
    }
    reader = JSON.readerFor(type);
    try {
      initial = ByteString.copyFrom(JSON.writeValueAsBytes(reader.readValue("{}")));
    } catch (JacksonException e) {
      throw new IllegalArgumentException(
          "the state %s must be a static class with a constructor without arguments: %s"
              .formatted(type.getSimpleName(), e.getOriginalMessage()));
    }
  }

  S decode(ByteString stored) {
    try {
      return stored.isEmpty() ? reader.readValue("{}") : reader.readValue(stored.toByteArray());
    } catch (JacksonException e) {
      throw new IllegalArgumentException("the state can't be read from its JSON", e);
    }
  }

  ByteString encode(S state) {
    ByteString stored = ByteString.copyFrom(JSON.writeValueAsBytes(state));
    if (stored.size() > MAX_STATE) {
      throw new IllegalArgumentException(
          "the state has " + stored.size() + " bytes, more than " + MAX_STATE);
    }
    return stored.equals(initial) ? ByteString.EMPTY : stored;
  }

  /** Returns a key's members. A whole number's class does not depend on whether it is small. */
  static Map<String, Object> key(String json) throws StatusException {
    Map<String, Object> members;
    try {
      members = KEYS.readValue(json);
    } catch (JacksonException e) {
      members = null;
    }
    if (members == null) {
      throw Reader.misfit("the key \"%.60s\" is no JSON object".formatted(json));
    }
    members.replaceAll((name, value) -> {
      if (value instanceof Integer small) {
        return small.longValue();
      }
      return value instanceof BigInteger large ? new BigDecimal(large) : value;
    });
    return Collections.unmodifiableMap(members);
  }
}
