package watershed.processor;

import com.fasterxml.jackson.annotation.JsonFormat;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.Version;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.KeyDeserializer;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.deser.jdk.JDKKeyDeserializers;
import tools.jackson.databind.ser.Serializers;

/** Stores a record that is a map's key as its JSON. Jackson would store its toString. */
final class RecordKeys extends JacksonModule {
  /** Tells these keys from those that Jackson has stored, which a constructor may read. */
  private static final String MARK = "record:";

  @Override
  public String getModuleName() {
    return "RecordKeys";
  }

  @Override
  public Version version() {
    return Version.unknownVersion();
  }

  @Override
  public void setupModule(SetupContext context) {
    context.addKeySerializers(
        new Serializers.Base() {
          @Override
          public ValueSerializer<?> findSerializer(
              SerializationConfig config,
              JavaType type,
              BeanDescription.Supplier bean,
              JsonFormat.Value format) {
            return type.isRecordType() ? new Writing() : null;
          }
        });
    context.addKeyDeserializers(
        (type, config, bean) -> type.isRecordType() ? new Reading(type) : null);
  }

  private static final class Writing extends ValueSerializer<Object> {
    @Override
    public void serialize(Object key, JsonGenerator out, SerializationContext context) {
      out.writeName(MARK + States.JSON.writeValueAsString(key));
    }
  }

  private static final class Reading extends KeyDeserializer {
    private final JavaType type;

    Reading(JavaType type) {
      this.type = type;
    }

    @Override
    public Object deserializeKey(String key, DeserializationContext context) {
      if (key.startsWith(MARK)) {
        return States.JSON.readValue(key.substring(MARK.length()), type);
      }
      KeyDeserializer own = JDKKeyDeserializers.findStringBasedKeyDeserializer(context, type);
      return own == null
          ? context.handleWeirdKey(type.getRawClass(), key, "it is no record")
          : own.deserializeKey(key, context);
    }
  }
}
