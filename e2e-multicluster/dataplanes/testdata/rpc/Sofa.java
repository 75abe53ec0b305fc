package shop;

import com.alipay.sofa.rpc.config.ConsumerConfig;
import com.alipay.sofa.rpc.config.ProviderConfig;
import com.alipay.sofa.rpc.config.ServerConfig;
import com.alipay.sofa.rpc.context.RpcInvokeContext;

class Sofa implements Peers.Library {
  public Runnable serve(String host, int port, Orders orders) {
    ServerConfig server = new ServerConfig().setProtocol("bolt").setHost(host).setPort(port).setStopTimeout(0);
    new ProviderConfig<Orders>().setInterfaceId(Orders.class.getName()).setRef(orders).setServer(server).setRepeatedExportLimit(-1).export();
    return server::destroy;
  }

  public Orders connect(String address) {
    return new ConsumerConfig<Orders>().setInterfaceId(Orders.class.getName()).setDirectUrl("bolt://" + address)
        .setTimeout(60_000).setRepeatedReferLimit(-1).refer();
  }

  public void attach(String shard) {
    if (shard != null) {
      RpcInvokeContext.getContext().addCustomHeader("x-pentad-shard", shard);
    }
  }
}
