// A service with one setting, which plays both `shop` and the `billing` that `shop` calls.
package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.loadbalancer.annotation.LoadBalancerClients;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

@SpringBootApplication
@LoadBalancerClients(defaultConfiguration = LastKnownInstances.Configuration.class)
public class Application {
  static void main(String[] args) {
    SpringApplication.run(Application.class, args);
  }

  /** Its clients take the host of a URL for the name of a service. */
  @Bean
  @LoadBalanced
  RestClient.Builder balancedClients() {
    return RestClient.builder();
  }

  @RestController
  static class Routes {
    private final Environment settings;
    private final RestClient billing;

    Routes(Environment settings, @LoadBalanced RestClient.Builder clients) {
      this.settings = settings;
      this.billing = clients.clone().baseUrl("http://billing").build();
    }

    /** Reads the setting for each request, because a field with `@Value` would keep its first value. */
    @GetMapping("/greeting")
    String greeting() {
      return settings.getProperty("greeting", "the built-in default") + "\n";
    }

    @GetMapping("/checkout")
    String checkout() {
      return billing.post().uri("/invoices").retrieve().body(String.class);
    }

    @PostMapping("/invoices")
    String invoice() {
      return settings.getProperty("server.port") + " wrote the invoice\n";
    }
  }
}
