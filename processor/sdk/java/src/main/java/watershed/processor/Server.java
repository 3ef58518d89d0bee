package watershed.processor;

import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.MultiThreadIoEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.nio.NioIoHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** The process: its socket, its thread for functions, and its end. */
final class Server {
  private static final int MAX_REQUEST = 64 << 20;

  /** A fixed window avoids the pings with which gRPC would size it, one for each batch. */
  private static final int WINDOW = 4 << 20;

  // Types of files, as stat has them.
  private static final int TYPE_MASK = 0170000;
  private static final int PIPE = 0010000;
  private static final int SOCKET = 0140000;

  private Server() {}

  /** Runs all calls on this thread. Another one has the socket, and reads the next batch ahead. */
  static void run(String name, Service service) {
    String socket = System.getenv("WATERSHED_SOCKET");
    if (socket == null || socket.isEmpty()) {
      exit(
          name
              + ": WATERSHED_SOCKET must name a socket to serve on;"
              + " `watershed run --processor FILE.jar` sets it",
          1);
    }
    try {
      endWithInput();
      BlockingQueue<Runnable> calls = new LinkedBlockingQueue<>();
      listen(Path.of(socket), service, calls);
      while (true) {
        calls.take().run();
        Thread.interrupted(); // a function may have left the flag set
      }
    } catch (Throwable error) {
      crash(name, error);
    }
  }

  private static void listen(Path socket, Service service, BlockingQueue<Runnable> calls)
      throws IOException {
    if (typeOf(socket) == SOCKET) {
      Files.delete(socket); // of a process that was killed
    }
    // gRPC would unpack and load a native library that this channel does not use.
    System.getProperties().putIfAbsent("io.grpc.netty.shaded.io.netty.transport.noNative", "true");
    var loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    NettyServerBuilder.forAddress(UnixDomainSocketAddress.of(socket))
        .channelType(NioServerDomainSocketChannel.class)
        .bossEventLoopGroup(loop)
        .workerEventLoopGroup(loop)
        .withChildOption(ChannelOption.SO_KEEPALIVE, null) // or Netty warns that it is of TCP
        .maxInboundMessageSize(MAX_REQUEST)
        .flowControlWindow(WINDOW)
        .executor(calls::add)
        .addService(service)
        .build()
        .start();
  }

  /**
   * Exits when standard input, a pipe that nobody writes to, closes: the node is then gone.
   * Functions read nothing from it.
   */
  private static void endWithInput() {
    int type = typeOf(Path.of("/dev/fd/0"));
    if (type != PIPE && type != SOCKET) {
      return;
    }
    InputStream input = System.in;
    System.setIn(InputStream.nullInputStream());
    Runnable watch =
        () -> {
          try {
            input.transferTo(OutputStream.nullOutputStream());
          } catch (IOException e) {
            // as good as closed
          } finally {
            Runtime.getRuntime().halt(0);
          }
        };
    new Thread(watch, "watershed-input").start();
  }

  /** Returns a file's type, or 0 if there is no such file. */
  private static int typeOf(Path path) {
    try {
      return (Integer) Files.getAttribute(path, "unix:mode") & TYPE_MASK;
    } catch (IOException e) {
      return 0;
    }
  }

  /** Exits without answering, so that the batch is retried elsewhere. */
  static void crash(String name, Throwable error) {
    int status = error instanceof OutOfMemoryError ? Failure.TRY_LATER : 1;
    try {
      if (error instanceof Failure.Fatal fatal) {
        status = fatal.status;
        error = fatal.getCause();
      }
      error.printStackTrace();
      String remark = status == Failure.TRY_LATER ? "; the record is not blamed" : "";
      exit(name + ": " + Failure.describe(error) + remark, status);
    } finally {
      Runtime.getRuntime().halt(status); // if there is no memory left to print
    }
  }

  /** Halts, since a shutdown hook could wait for ever. The node shows the last line. */
  private static void exit(String line, int status) {
    System.out.flush();
    System.err.println(line);
    Runtime.getRuntime().halt(status);
  }
}
