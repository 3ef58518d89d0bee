package watershed.processor;

import io.grpc.StatusException;
import java.util.List;
import watershed.processor.v1.Processor.MapRequest;
import watershed.processor.v1.Processor.MapResponse;
import watershed.processor.v1.Processor.Refusal;

/** Calls a function for each record of a batch. */
record Mapper<I, O>(Shape<I> takes, Shape<O> gives, Processor.Function<I, List<O>> function)
    implements Definition.Body {

  MapResponse answer(MapRequest request) throws StatusException {
    var reader = new Reader<>(takes, request.getTakesList(), request.getCount());
    var writer = new Writer<>(gives);
    var response = MapResponse.newBuilder().setCount(request.getCount());
    for (int record = 0; record < request.getCount(); record++) {
      List<Object[]> rows = List.of();
      try {
        List<O> given = function.apply(reader.read(record));
        if (given != null) {
          rows = writer.values(given);
        }
      } catch (Throwable error) {
        Failure failure = Failure.of(error, request.getRecorded());
        response.addRefusals(
            Refusal.newBuilder()
                .setRecord(record)
                .setReason(failure.reason())
                .setCertain(failure.certain()));
      }
      writer.append(rows);
      response.addRows(rows.size());
    }
    return response.addAllGives(writer.columns()).build();
  }
}
