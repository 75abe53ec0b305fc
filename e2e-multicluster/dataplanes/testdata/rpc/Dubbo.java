package shop;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.rpc.RpcContext;
import org.apache.dubbo.rpc.model.ApplicationModel;
import org.apache.dubbo.rpc.model.FrameworkModel;
import org.apache.dubbo.rpc.protocol.dubbo.DubboProtocol;

class Dubbo implements Peers.Library {
  private final ApplicationModel application = FrameworkModel.defaultModel().defaultApplication();

  Dubbo() {
    ApplicationConfig config = new ApplicationConfig("peers");
    config.setQosEnable(false); // a console for every host
    config.setRegisterMode("interface");
    application.getApplicationConfigManager().setApplication(config);
  }

  public Runnable serve(String host, int port, Orders orders) {
    ProtocolConfig protocol = new ProtocolConfig("dubbo", port);
    protocol.setHost(host);
    ServiceConfig<Orders> service = new ServiceConfig<>();
    service.setInterface(Orders.class);
    service.setRef(orders);
    service.setProtocol(protocol);
    service.setRegistry(new RegistryConfig(RegistryConfig.NO_AVAILABLE));
    service.setScope("remote");
    service.export();
    return () -> DubboProtocol.getDubboProtocol(application).getServers().stream()
        .filter(server -> server.getUrl().getPort() == port)
        .forEach(server -> server.close());
  }

  public Orders connect(String address) {
    ReferenceConfig<Orders> reference = new ReferenceConfig<>();
    reference.setInterface(Orders.class);
    reference.setUrl("dubbo://" + address + "?serialization=hessian2");
    reference.setRetries(0);
    reference.setTimeout(60_000);
    return reference.get();
  }

  public void attach(String shard) {
    RpcContext.getClientAttachment().setAttachment("x-pentad-shard", shard);
  }
}
