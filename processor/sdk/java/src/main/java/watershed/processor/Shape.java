package watershed.processor;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import watershed.processor.v1.Processor.Field;

/** The fields of a record class. */
final class Shape<T> {
  record Component(String name, Kind kind, Method accessor) {}

  final Class<T> type;
  final List<Component> components = new ArrayList<>();
  final Constructor<T> constructor;

  Shape(Class<T> type) {
    this.type = type;
    RecordComponent[] declared = type.getRecordComponents();
    if (declared == null || declared.length == 0) {
      throw new IllegalArgumentException(type.getName() + " must be a record with components");
    }
    for (RecordComponent component : declared) {
      add(component);
    }
    try {
      constructor =
          type.getDeclaredConstructor(
              Arrays.stream(declared).map(RecordComponent::getType).toArray(Class<?>[]::new));
    } catch (NoSuchMethodException e) {
      throw new IllegalArgumentException(type.getName() + " has lost its constructor", e);
    }
    constructor.setAccessible(true);
  }

  private void add(RecordComponent component) {
    Name given = component.getAnnotation(Name.class);
    String name = given == null ? component.getName() : given.value();
    String place = type.getSimpleName() + "." + component.getName();
    Kind kind = Kind.of(component.getType());
    if (kind == null) {
      throw new IllegalArgumentException(
          "%s is a %s: want String, long, int, double, boolean, their boxes, or byte[]"
              .formatted(place, component.getType().getSimpleName()));
    }
    if (name.isEmpty() || components.stream().anyMatch(other -> other.name.equals(name))) {
      throw new IllegalArgumentException(
          "%s is named \"%s\": want a name that no other field has".formatted(place, name));
    }
    Method accessor = component.getAccessor();
    accessor.setAccessible(true);
    components.add(new Component(name, kind, accessor));
  }

  List<Field> describe() {
    return components.stream()
        .map(c -> Field.newBuilder().setName(c.name).setType(c.kind.type).build())
        .toList();
  }
}
