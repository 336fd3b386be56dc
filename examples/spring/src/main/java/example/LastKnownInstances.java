// Keeps calls between services going while the local proxy is down. Spring's own supplier then reports that a service has no instance.
package example;

import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.support.LoadBalancerClientFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Looks up the instances of one service, and repeats the last list if that fails. An empty list is an answer, and replaces the last one. */
final class LastKnownInstances implements ServiceInstanceListSupplier {
  private static final Logger LOG = LoggerFactory.getLogger(LastKnownInstances.class);
  /** A proxy that has just started holds a lookup until a member answers, and the call waits for the lookup. */
  private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(2);
  /** Without a list to fall back on, a timeout fails the call. */
  private static final Duration FIRST_LOOKUP_TIMEOUT = Duration.ofSeconds(30);

  private final DiscoveryClient discovery;
  private final String service;
  private volatile List<ServiceInstance> last;

  private LastKnownInstances(DiscoveryClient discovery, String service) {
    this.discovery = discovery;
    this.service = service;
  }

  @Override
  public String getServiceId() {
    return service;
  }

  @Override
  public Flux<List<ServiceInstance>> get() {
    // The cache may call this method only once, and subscribe again for each miss.
    return Flux.defer(this::lookUp);
  }

  private Mono<List<ServiceInstance>> lookUp() {
    var lookup = Mono.fromCallable(() -> discovery.getInstances(service))
        .subscribeOn(Schedulers.boundedElastic())
        .doOnNext(instances -> last = instances);
    if (last == null) return lookup.timeout(FIRST_LOOKUP_TIMEOUT);
    return lookup.timeout(LOOKUP_TIMEOUT).onErrorResume(error -> {
      LOG.warn("Using the last known instances of {}: {}", service, error.toString());
      return Mono.just(last);
    });
  }

  /** Not annotated, so that the component scan skips it: the balancer loads it once for each service that is called. */
  static class Configuration {
    @Bean
    ServiceInstanceListSupplier instances(DiscoveryClient discovery, ConfigurableApplicationContext context) {
      var service = LoadBalancerClientFactory.getName(context.getEnvironment());
      return ServiceInstanceListSupplier.builder()
          .withBase(new LastKnownInstances(discovery, service))
          .withCaching()
          .build(context);
    }
  }
}
