# Connects Spring to a local proxy. `muster run` sets the two variables.
server:
  port: ${MUSTER_SERVICE_PORT}
spring:
  application:
    name: ${MUSTER_SERVICE_NAME}
  config:
    import: "consul:" # not optional, so that no copy starts without its settings
  cloud:
    consul:
      host: 127.0.0.1
      port: 8500
      config:
        watch:
          wait-time: 2 # seconds; the default is 55
      discovery:
        register: false # `muster run` does that
        query-passing: true # leave out unhealthy and drained instances
    loadbalancer:
      cache:
        ttl: 1s # well below `--linger`; the default is 35s
management:
  endpoint:
    health:
      probes:
        enabled: true # Spring Boot 3 has no readiness path otherwise
