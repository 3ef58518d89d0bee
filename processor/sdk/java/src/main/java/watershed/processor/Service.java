package watershed.processor;

import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import watershed.processor.v1.Processor.DescribeRequest;
import watershed.processor.v1.Processor.DescribeResponse;
import watershed.processor.v1.Processor.FoldRequest;
import watershed.processor.v1.Processor.FoldResponse;
import watershed.processor.v1.Processor.MapRequest;
import watershed.processor.v1.Processor.MapResponse;
import watershed.processor.v1.ProcessorServiceGrpc.ProcessorServiceImplBase;

/** The contract's three calls. */
final class Service extends ProcessorServiceImplBase {
  private final String name;
  private final Map<String, Definition> functions = new HashMap<>();
  private final DescribeResponse description;

  Service(String name, List<Definition> definitions) {
    if (name.isEmpty() || definitions.isEmpty()) {
      throw new IllegalArgumentException("a processor needs a name and a function");
    }
    this.name = name;
    var described = DescribeResponse.newBuilder().setName(name).setSdk("Java " + Runtime.version());
    for (Definition function : definitions) {
      if (functions.put(function.name, function) != null) {
        throw new IllegalArgumentException(name + " has two functions named " + function.name);
      }
      if (function.body instanceof Folder) {
        described.addFolds(function.describe());
      } else {
        described.addFunctions(function.describe());
      }
    }
    description = described.setBuild(build(definitions.get(0).body.takes().type)).build();
  }

  /** Identifies the code by a hash of the jar that holds a class; "" if there is none. */
  private static String build(Class<?> type) {
    CodeSource source = type.getProtectionDomain().getCodeSource();
    if (source == null || !source.getLocation().getProtocol().equals("file")) {
      return "";
    }
    try {
      MessageDigest hash = MessageDigest.getInstance("SHA-256");
      Files.copy(
          Path.of(source.getLocation().toURI()),
          new DigestOutputStream(OutputStream.nullOutputStream(), hash));
      return HexFormat.of().formatHex(hash.digest(), 0, 6);
    } catch (IOException | NoSuchAlgorithmException | URISyntaxException e) {
      return ""; // a folder of classes; the build is for display only
    }
  }

  @Override
  public void describe(DescribeRequest request, StreamObserver<DescribeResponse> responses) {
    responses.onNext(description);
    responses.onCompleted();
  }

  @Override
  public StreamObserver<MapRequest> map(StreamObserver<MapResponse> responses) {
    dropAfterCancel(responses);
    return new StreamObserver<>() {
      private boolean open = true;

      @Override
      public void onNext(MapRequest request) {
        open = open && reply(request.getFunction(), responses, () -> answer(request));
      }

      @Override
      public void onError(Throwable error) {} // the node opens the next stream

      @Override
      public void onCompleted() {
        if (open) {
          responses.onCompleted();
        }
      }
    };
  }

  @Override
  public void fold(FoldRequest request, StreamObserver<FoldResponse> responses) {
    dropAfterCancel(responses);
    if (reply(request.getFunction(), responses, () -> answer(request))) {
      responses.onCompleted();
    }
  }

  /** Without a handler, gRPC throws at a response that nobody waits for any more. */
  private static void dropAfterCancel(StreamObserver<?> responses) {
    ((ServerCallStreamObserver<?>) responses).setOnCancelHandler(() -> {});
  }

  private interface Work<T> {
    T run() throws StatusException;
  }

  /** Sends a response, or ends the call if the request is wrong. Other errors end the process. */
  private <T> boolean reply(String function, StreamObserver<T> responses, Work<T> work) {
    String call = name + "." + function;
    try {
      responses.onNext(work.run());
      return true;
    } catch (StatusException e) {
      Status status = e.getStatus();
      responses.onError(
          status.withDescription(call + ": " + status.getDescription()).asException());
    } catch (Throwable error) {
      Server.crash(call, error);
    }
    return false;
  }

  private MapResponse answer(MapRequest request) throws StatusException {
    if (find(request.getFunction(), request.getVersion(), request.getTakesCount())
        instanceof Mapper<?, ?> mapper) {
      return mapper.answer(request);
    }
    throw mismatch("is a fold");
  }

  private FoldResponse answer(FoldRequest request) throws StatusException {
    if (find(request.getFunction(), request.getVersion(), request.getTakesCount())
        instanceof Folder<?, ?, ?> folder) {
      return folder.answer(request);
    }
    throw mismatch("is no fold");
  }

  private Definition.Body find(String function, int version, int fields) throws StatusException {
    Definition found = functions.get(function);
    if (found == null) {
      throw mismatch("there is no such function");
    }
    if (found.version != version) {
      throw mismatch("has version " + found.version + " here, and was called as " + version);
    }
    int takes = found.body.takes().components.size();
    if (takes != fields) {
      throw mismatch("takes " + takes + " fields, and was called with " + fields);
    }
    return found.body;
  }

  private static StatusException mismatch(String what) {
    return Status.FAILED_PRECONDITION.withDescription(what).asException();
  }
}
