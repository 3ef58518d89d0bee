package watershed.processor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpTimeoutException;
import java.nio.charset.MalformedInputException;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.zip.ZipException;
import org.junit.jupiter.api.Test;

class FailureTest {
  private static int status(Throwable error, boolean recorded) {
    return assertThrows(Failure.Fatal.class, () -> Failure.of(error, recorded), error.toString())
        .status;
  }

  @Test
  void errorsOfTheMachineAreNoAnswerEvenAsCauses() {
    for (Throwable error :
        List.of(
            new IOException("No space left on device"),
            new ConnectException(),
            new ConnectException() {
              private static final long serialVersionUID = 1;
            },
            new HttpTimeoutException(""),
            new TimeoutException(),
            new InterruptedException(),
            new OutOfMemoryError(),
            new NoClassDefFoundError(),
            new UnavailableException("", new ZipException()))) {
      assertEquals(75, status(error, true));
      assertEquals(75, status(new ExecutionException(error), false));
    }
  }

  @Test
  void errorsOfParsersAndDriversAreRefusalsThatAreNotCertain() {
    for (Throwable error :
        List.of(
            new InvalidProtocolBufferException(""),
            new MalformedInputException(1),
            new ZipException(),
            new EOFException(),
            new SQLException(),
            new AssertionError())) {
      assertFalse(Failure.of(error, false).certain(), error.toString());
    }
  }

  @Test
  void aMissingFileIsRefusedOnlyInAPipe() {
    assertEquals(75, status(new FileNotFoundException(), false));
    assertFalse(Failure.of(new FileNotFoundException(), true).certain());
  }

  @Test
  void theAuthorsOutermostWordCounts() {
    var invalid = new InvalidException("", new UnavailableException(""));
    assertTrue(Failure.of(new IOException(invalid), false).certain());
  }

  @Test
  void aStackOverflowIsACrash() {
    assertEquals(1, status(new StackOverflowError(), false));
  }

  @Test
  void aReasonIsOneLineOfWholeCharacters() {
    String reason = Failure.of(new Error("a\n  bc" + "🚕".repeat(100)), false).reason();
    assertEquals("Error: a bc" + "🚕".repeat(47), reason);
  }

  @Test
  void causesMayFormACircle() {
    var first = new Error("first");
    first.initCause(new Error("second", first));
    assertEquals("Error: first (from Error: second)", Failure.of(first, false).reason());
  }
}
