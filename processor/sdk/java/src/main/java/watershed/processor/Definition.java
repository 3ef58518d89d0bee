package watershed.processor;

import watershed.processor.v1.Processor.Function;

/** A function or a fold that a job can name. {@link Processor} makes and serves it. */
public final class Definition {
  /** What answers the requests. */
  sealed interface Body permits Mapper, Folder {
    Shape<?> takes();

    Shape<?> gives();
  }

  final String name;
  final int version;
  final Body body;
  private final int maxBatch;

  Definition(String name, int version, Body body, int maxBatch) {
    if (name.isEmpty() || version < 1 || version > 65535) {
      throw new IllegalArgumentException(
          "the function \"%s\" has version %s: want a name, and a version from 1 to 65535"
              .formatted(name, version));
    }
    this.name = name;
    this.version = version;
    this.body = body;
    this.maxBatch = maxBatch;
  }

  /** Returns this function with a bound on the records of one batch. */
  public Definition maxBatch(int records) {
    if (records < 1) {
      throw new IllegalArgumentException(name + ": maxBatch is " + records + ": want 1 or more");
    }
    return new Definition(name, version, body, records);
  }

  Function describe() {
    return Function.newBuilder()
        .setName(name)
        .setVersion(version)
        .addAllTakes(body.takes().describe())
        .addAllGives(body.gives().describe())
        .setMaxBatch(maxBatch)
        .build();
  }
}
