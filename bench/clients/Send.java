// One request by one of Java's two HTTP clients. Arguments: the client, the URL, a form to PUT, a token. The last two may be empty.
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

public class Send {
  static final String FORM = "application/x-www-form-urlencoded";

  public static void main(String[] args) throws Exception {
    var uri = URI.create(args[1]);
    int status = args[0].equals("HttpClient") ? byClient(uri, args[2], args[3]) : byConnection(uri, args[2], args[3]);
    System.exit(status < 300 ? 0 : 1);
  }

  static int byClient(URI uri, String form, String token) throws Exception {
    var request = HttpRequest.newBuilder(uri);
    if (!token.isEmpty()) request.header("Authorization", "Bearer " + token);
    if (!form.isEmpty()) request.header("Content-Type", FORM).PUT(HttpRequest.BodyPublishers.ofString(form));
    return HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode();
  }

  static int byConnection(URI uri, String form, String token) throws Exception {
    var connection = (HttpURLConnection) uri.toURL().openConnection();
    if (!token.isEmpty()) connection.setRequestProperty("Authorization", "Bearer " + token);
    if (!form.isEmpty()) {
      connection.setRequestMethod("PUT");
      connection.setRequestProperty("Content-Type", FORM);
      connection.setDoOutput(true);
      connection.getOutputStream().write(form.getBytes());
    }
    return connection.getResponseCode();
  }
}
