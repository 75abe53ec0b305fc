package shop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;
import org.apache.dubbo.rpc.model.FrameworkModel;
import org.springframework.cloud.zookeeper.discovery.ZookeeperInstance;

/**
 * A provider and a consumer of Dubbo, and a program that uses Curator as Spring Cloud does. The arguments are the registry's URL, and the host
 * and port to serve at. Each line of the input is a command, and gets one line as its answer.
 *
 * <pre>
 * provide         serves the versions 1.0 and 2.0 of Greeter, but registers only 1.0
 * call            calls version 2.0 at a provider from the registry
 * bank MODE TYPE  serves Payments, which takes 1.5 s and has its own path, and at a second port Vault, which has a token.
 *                 MODE is the register-mode, and TYPE the metadata-type
 * pay URL         calls Payments without settings of its own, at a provider from the registry at URL
 * stop            shuts the provider down
 * register NAME   registers an instance of Spring Cloud
 * find NAME       lists the instances of Spring Cloud
 * </pre>
 */
public class Peer {
  public interface Greeter {
    String greet();
  }

  public interface Payments {
    String pay() throws InterruptedException;
  }

  public interface Vault {
    String open();
  }

  private final String registry;
  private final String host;
  private final int port;
  private DubboBootstrap provider;
  private Greeter consumer;
  private Payments payer;
  private ServiceDiscovery<ZookeeperInstance> discovery;

  private Peer(String[] args) {
    registry = args[0];
    host = args[1];
    port = Integer.parseInt(args[2]);
  }

  public static void main(String[] args) throws Exception {
    PrintStream answers = System.out;
    System.setOut(System.err);
    Peer peer = new Peer(args);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      try {
        answers.println(peer.run(line.split(" ")));
      } catch (Throwable failure) {
        answers.println("failed: " + failure.toString().replace('\n', ' '));
      }
    }
    Runtime.getRuntime().halt(0);
  }

  private String run(String[] words) throws Exception {
    switch (words[0]) {
      case "provide" -> provide();
      case "bank" -> bank(words[1], words[2]);
      case "pay" -> {
        return payer(words[1]).pay();
      }
      case "stop" -> provider.destroy();
      case "register" -> discovery().registerService(ServiceInstance.<ZookeeperInstance>builder().name(words[1]).address(host).port(port)
          .payload(new ZookeeperInstance("a", words[1], Map.of("instance_status", "OUT_OF_SERVICE"))).build());
      case "find" -> {
        return discovery().queryForInstances(words[1]).stream()
            .map(i -> i.buildUriSpec() + " " + i.getPayload().getMetadata().get("instance_status")).toList().toString();
      }
      default -> {
        return consumer().greet();
      }
    }
    return "ok";
  }

  private DubboBootstrap bootstrap(ApplicationConfig application, String registry) {
    application.setQosEnable(false);
    application.setEnableFileCache(false);
    RegistryConfig config = new RegistryConfig(registry);
    if (!registry.startsWith("zookeeper")) { // the other registries are tested only by interface
      application.setRegisterMode("interface");
      config.setUseAsConfigCenter(false);
      config.setUseAsMetadataCenter(false);
    }
    return DubboBootstrap.newInstance(new FrameworkModel()).application(application).registry(config);
  }

  private void provide() {
    provider = bootstrap(new ApplicationConfig("shop"), registry);
    for (ProtocolConfig protocol : List.of(new ProtocolConfig("dubbo", port), new ProtocolConfig("tri", port + 1))) {
      protocol.setHost(host);
      provider.protocol(protocol);
    }
    for (String version : List.of("1.0", "2.0")) {
      ServiceConfig<Greeter> service = new ServiceConfig<>();
      service.setInterface(Greeter.class);
      service.setRef(() -> "hello from " + version);
      service.setGroup("eu");
      service.setVersion(version);
      service.setWeight(7);
      service.setRegister(version.equals("1.0"));
      provider.service(service);
    }
    provider.start();
  }

  private void bank(String registerMode, String metadataType) {
    ApplicationConfig application = new ApplicationConfig("bank");
    application.setRegisterMode(registerMode);
    application.setMetadataType(metadataType);
    provider = bootstrap(application, registry);
    AtomicInteger runs = new AtomicInteger();
    ServiceConfig<Payments> payments = serviceAt(port, Payments.class, () -> {
      int run = runs.incrementAndGet();
      Thread.sleep(1500);
      return "paid in run " + run + ".";
    });
    payments.setRetries(0);
    payments.setTimeout(30_000);
    payments.setPath("bank/payments");
    payments.setGroup("eu");
    payments.setVersion("1.0");
    ServiceConfig<Vault> vault = serviceAt(port + 1, Vault.class, () -> "open");
    vault.setToken("s3cret");
    provider.service(payments).service(vault).start();
  }

  private <T> ServiceConfig<T> serviceAt(int port, Class<T> type, T implementation) {
    ProtocolConfig protocol = new ProtocolConfig("dubbo", port);
    protocol.setId("port" + port);
    protocol.setHost(host);
    provider.protocol(protocol);
    ServiceConfig<T> service = new ServiceConfig<>();
    service.setInterface(type);
    service.setRef(implementation);
    service.setProtocol(protocol);
    return service;
  }

  private Payments payer(String registry) {
    if (payer == null) {
      payer = refer("payer", registry, Payments.class, "1.0", null);
    }
    return payer;
  }

  private <T> T refer(String application, String registry, Class<T> type, String version, Integer timeout) {
    ReferenceConfig<T> reference = new ReferenceConfig<>();
    reference.setInterface(type);
    reference.setGroup("eu");
    reference.setVersion(version);
    reference.setCheck(false);
    reference.setTimeout(timeout);
    bootstrap(new ApplicationConfig(application), registry).reference(reference).start();
    return reference.get();
  }

  private Greeter consumer() {
    if (consumer == null) {
      consumer = refer("caller", registry, Greeter.class, "2.0", 30_000);
    }
    return consumer;
  }

  private ServiceDiscovery<ZookeeperInstance> discovery() throws Exception {
    if (discovery == null) {
      java.net.URI uri = java.net.URI.create(registry);
      CuratorFramework curator = CuratorFrameworkFactory.builder().connectString(uri.getHost() + ":" + uri.getPort())
          .authorization("digest", uri.getUserInfo().getBytes()).retryPolicy(new RetryOneTime(100)).build();
      curator.start();
      discovery = ServiceDiscoveryBuilder.builder(ZookeeperInstance.class).client(curator).basePath("/services").build();
      discovery.start();
    }
    return discovery;
  }
}
