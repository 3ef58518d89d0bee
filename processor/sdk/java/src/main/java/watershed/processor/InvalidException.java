package watershed.processor;

/** Says that the record is at fault: it goes aside, and is not asked about again. */
public class InvalidException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public InvalidException(String message) {
    super(message);
  }

  public InvalidException(String message, Throwable cause) {
    super(message, cause);
  }
}
