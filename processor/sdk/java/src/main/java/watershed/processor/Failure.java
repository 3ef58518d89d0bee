package watershed.processor;

import java.io.CharConversionException;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.ObjectStreamException;
import java.io.UTFDataFormatException;
import java.io.UnsupportedEncodingException;
import java.net.MalformedURLException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeoutException;
import java.util.zip.ZipException;

/**
 * Why a call is refused.
 *
 * @param certain the record is surely at fault
 */
record Failure(String reason, boolean certain) {
  static final int MAX_REASON = 200; // bytes that are kept
  static final int TRY_LATER = 75; // the exit status that keeps pipes and folds from skipping

  /** What the JDK throws for bytes that it can't decode. */
  private static final List<Class<?>> OF_DATA =
      List.of(
          CharacterCodingException.class,
          CharConversionException.class,
          EOFException.class,
          MalformedURLException.class,
          ObjectStreamException.class,
          UnsupportedEncodingException.class,
          UTFDataFormatException.class,
          ZipException.class);

  /** The record may have named the path, or this machine may lack a file that others have. */
  private static final List<Class<?>> OF_PATH =
      List.of(
          AccessDeniedException.class,
          FileAlreadyExistsException.class,
          FileNotFoundException.class,
          NoSuchFileException.class,
          NotDirectoryException.class);

  /** An error that no answer may depend on: the process exits without one. */
  static final class Fatal extends RuntimeException {
    private static final long serialVersionUID = 1;

    final int status;

    Fatal(Throwable cause, int status) {
      super(describe(cause), cause);
      this.status = status;
    }
  }

  /**
   * Judges an error and its causes. What the author has said counts before what their types
   * suggest. See MapRequest for recorded.
   *
   * @throws Fatal if another machine, or a later call, might answer
   */
  static Failure of(Throwable error, boolean recorded) {
    List<Throwable> chain = new ArrayList<>();
    for (Throwable link = error; link != null && chain.size() < 100; link = link.getCause()) {
      if (link instanceof InvalidException) {
        return new Failure(Texts.cut(describe(error), MAX_REASON), true);
      }
      if (link instanceof UnavailableException) {
        throw new Fatal(error, TRY_LATER);
      }
      chain.add(link);
    }
    for (Throwable link : chain) {
      // How deep a thread gets depends on what is compiled by then, so a refusal might not be
      // repeated. About a crash the regions agree.
      if (link instanceof StackOverflowError) {
        throw new Fatal(error, 1);
      }
      if (ofMachine(link, recorded)) {
        throw new Fatal(error, TRY_LATER);
      }
    }
    return new Failure(Texts.cut(describe(error), MAX_REASON), false);
  }

  private static boolean ofMachine(Throwable error, boolean recorded) {
    if (!(error instanceof IOException)) {
      return error instanceof VirtualMachineError
          || error instanceof LinkageError
          || error instanceof TimeoutException
          || error instanceof InterruptedException;
    }
    // Parsers of JSON, CSV and Protobuf derive their errors from IOException itself.
    Class<?> known = error.getClass();
    while (!isOfJdk(known)) {
      known = known.getSuperclass();
    }
    boolean ofLibrary = known == IOException.class && known != error.getClass();
    return !ofLibrary && !isAny(error, OF_DATA) && !(recorded && isAny(error, OF_PATH));
  }

  static boolean isOfJdk(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return loader == null || loader == ClassLoader.getPlatformClassLoader();
  }

  private static boolean isAny(Throwable error, List<Class<?>> types) {
    return types.stream().anyMatch(type -> type.isInstance(error));
  }

  /** Names an error and its cause in one line. The place is first, since reasons are cut. */
  static String describe(Throwable error) {
    String cause = error.getCause() == null ? "" : " (from " + named(error.getCause()) + ")";
    return (place(error) + named(error) + cause).replaceAll("\\s+", " ");
  }

  /** Returns the line of the function that the SDK has called, if the error comes from there. */
  private static String place(Throwable error) {
    StackTraceElement found = null;
    for (StackTraceElement frame : error.getStackTrace()) {
      if (frame.getClassName().startsWith(Failure.class.getPackageName() + ".")) {
        break;
      }
      boolean sameFile = found != null && found.getFileName().equals(frame.getFileName());
      if (frame.getModuleName() == null && frame.getFileName() != null && !sameFile) {
        found = frame;
      }
    }
    return found == null ? "" : found.getFileName() + ":" + found.getLineNumber() + ": ";
  }

  private static String named(Throwable error) {
    String name = error.getClass().getSimpleName();
    return error.getMessage() == null ? name : name + ": " + error.getMessage();
  }
}
