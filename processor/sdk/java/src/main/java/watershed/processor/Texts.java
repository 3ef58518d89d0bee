package watershed.processor;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;

/** Strings as the contract sees them: in UTF-8. */
final class Texts {
  private Texts() {}

  /** Returns a text's bytes, or -1 for one with a lone surrogate, which would be sent as "?". */
  static long size(String text) {
    long size = 0;
    for (int i = 0; i < text.length(); ) {
      int point = text.codePointAt(i);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        return -1;
      }
      size += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
      i += Character.charCount(point);
    }
    return size;
  }

  /** Compares by bytes. String.compareTo has another order beyond U+FFFF. */
  static int compare(String a, String b) {
    return Arrays.compareUnsigned(a.getBytes(UTF_8), b.getBytes(UTF_8));
  }

  /** Returns the whole characters that fit into so many bytes. */
  static String cut(String text, int most) {
    byte[] bytes = text.substring(0, Math.min(text.length(), most + 1)).getBytes(UTF_8);
    int end = Math.min(bytes.length, most);
    while (end < bytes.length && (bytes[end] & 0xc0) == 0x80) {
      end--;
    }
    return new String(bytes, 0, end, UTF_8);
  }
}
