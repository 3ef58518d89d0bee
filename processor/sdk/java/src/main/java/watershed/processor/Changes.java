package watershed.processor;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;

/** Finds what a state loses on its way through JSON. */
final class Changes {
  /** The fields that are meant to be stored. */
  private static final ClassValue<List<Field>> FIELDS =
      new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
          List<Field> fields = new ArrayList<>();
          for (Class<?> c = type; !Failure.isOfJdk(c); c = c.getSuperclass()) {
            for (Field field : c.getDeclaredFields()) {
              if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0
                  && !field.isAnnotationPresent(JsonIgnore.class)
                  && field.trySetAccessible()) {
                fields.add(field);
              }
            }
          }
          return fields;
        }
      };

  private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>(4));

  private Changes() {}

  /** Returns the path to the first change and what it is, or null if there is none. */
  static String between(Object before, Object after) throws IllegalAccessException {
    return new Changes().in(before, after);
  }

  private String in(Object before, Object after) throws IllegalAccessException {
    if (before == after) {
      return null;
    }
    if (before == null || after == null) {
      return " comes back from JSON " + (after == null ? "as null" : "with a value");
    }
    if (!order(before).equals(order(after))) {
      return " loses its order in JSON: declare it as a sorted type, without a comparator";
    }
    if (before instanceof Map<?, ?> a && after instanceof Map<?, ?> b) {
      return inMap(a, b);
    }
    if (before instanceof Set<?> a && after instanceof Set<?> b) {
      boolean same = a.size() == b.size() && a.stream().allMatch(x -> !isValue(x) || b.contains(x));
      return same ? null : " comes back from JSON with other elements: declare their type";
    }
    if (before instanceof Collection<?> a && after instanceof Collection<?> b) {
      return inItems(a, b);
    }
    if (before instanceof Object[] a && after instanceof Object[] b) {
      return inItems(Arrays.asList(a), Arrays.asList(b));
    }
    if (before.getClass() != after.getClass()) {
      return " holds %s, and comes back from JSON as %s: declare the type"
          .formatted(before.getClass().getSimpleName(), after.getClass().getSimpleName());
    }
    if (before instanceof Optional<?> a) {
      return in(a.orElse(null), ((Optional<?>) after).orElse(null));
    }
    if (isValue(before)) {
      return before.equals(after) ? null : " comes back from JSON with another value";
    }
    return seen.add(before) ? inFields(before, after) : null;
  }

  /** Reports whether equals can be trusted, as for texts, numbers and times. */
  private static boolean isValue(Object x) {
    return x instanceof Comparable && Failure.isOfJdk(x.getClass()) && !(x instanceof Appendable);
  }

  /** Names the order that a collection keeps by itself. */
  private static String order(Object x) {
    Comparator<?> comparator;
    if (x instanceof SortedMap<?, ?> map) {
      comparator = map.comparator();
    } else if (x instanceof SortedSet<?> set) {
      comparator = set.comparator();
    } else if (x instanceof PriorityQueue<?> queue) {
      comparator = queue.comparator();
    } else {
      return "none";
    }
    return comparator == null ? "natural" : "own";
  }

  private String inMap(Map<?, ?> before, Map<?, ?> after) throws IllegalAccessException {
    for (Map.Entry<?, ?> entry : before.entrySet()) {
      if (!after.containsKey(entry.getKey())) {
        return " has a key that JSON changes: declare the type of its keys";
      }
      String change = in(entry.getValue(), after.get(entry.getKey()));
      if (change != null) {
        return "[...]" + change;
      }
    }
    return null;
  }

  private String inItems(Collection<?> before, Collection<?> after) throws IllegalAccessException {
    if (before.size() != after.size()) {
      return " comes back from JSON with another size";
    }
    Iterator<?> others = after.iterator();
    for (Object item : before) {
      String change = in(item, others.next());
      if (change != null) {
        return "[...]" + change;
      }
    }
    return null;
  }

  private String inFields(Object before, Object after) throws IllegalAccessException {
    for (Field field : FIELDS.get(before.getClass())) {
      String change = in(field.get(before), field.get(after));
      if (change != null) {
        return "." + field.getName() + change;
      }
    }
    return null;
  }
}
