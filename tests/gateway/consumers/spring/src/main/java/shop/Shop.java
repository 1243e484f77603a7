package shop;

import java.util.List;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** An ordinary Spring Cloud Consul application. */
@SpringBootApplication
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  @RefreshScope
  @RestController
  public static class Routes {
    @Autowired private DiscoveryClient discovery;
    @Value("${greeting}") private String greeting;

    @GetMapping("/greeting")
    public String greeting() {
      return greeting;
    }

    @GetMapping("/orders")
    public List<String> orders() {
      return discovery.getInstances("orders").stream().map(instance -> instance.getUri().toString()).toList();
    }
  }
}
