package watershed.processor;

import io.grpc.StatusException;
import java.util.List;
import watershed.processor.v1.Processor.FoldRequest;
import watershed.processor.v1.Processor.FoldResponse;

/** A fold with its types. */
record Folder<S, I, O>(
    States<S> states, Shape<I> takes, Shape<O> gives, Processor.Fold<S, I, O> fold)
    implements Definition.Body {

  Folder {
    for (Shape<?> shape : List.of(takes, gives)) {
      if (shape.components.stream().anyMatch(c -> c.kind() == Kind.BYTES)) {
        throw new IllegalArgumentException(
            shape.type.getSimpleName() + ": the events and rows of a fold hold no byte[]");
      }
    }
  }

  FoldResponse answer(FoldRequest request) throws StatusException {
    return new Step<>(this, request).answer();
  }
}
