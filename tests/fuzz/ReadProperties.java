import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;

/** For each line of input, a properties file in hex, prints the names and values that Java finds in it, in hex and in order. */
class ReadProperties {
  public static void main(String[] arguments) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var found = new StringJoiner(" ");
      var properties = new Properties() {
        @Override
        public Object put(Object name, Object value) {
          found.add(hex((String) name) + "=" + hex((String) value));
          return null;
        }
      };
      try {
        properties.load(new StringReader(new String(HexFormat.of().parseHex(line), StandardCharsets.UTF_8)));
        System.out.println(found);
      } catch (IllegalArgumentException malformed) {
        System.out.println("refused");
      }
    }
  }

  /** In UTF-16 with the low byte first, by hand: an encoder would replace half of a surrogate pair. */
  static String hex(String text) {
    var digits = new StringBuilder();
    for (char unit : text.toCharArray()) digits.append(HexFormat.of().toHexDigits(Character.reverseBytes(unit)));
    return digits.toString();
  }
}
