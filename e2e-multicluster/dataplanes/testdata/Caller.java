import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.MetadataUtils;
import io.grpc.xds.XdsChannelCredentials;
import java.util.HashMap;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/** Makes a call for each line "SERVICE SHARD" of the input. It prints "0 INSTANCE", or the status code and the message. */
public class Caller {
  static ManagedChannel connect(String service) {
    if (System.getenv("XDS_CREDENTIALS") != null) {
      return Grpc.newChannelBuilder("xds:///" + service, XdsChannelCredentials.create(InsecureChannelCredentials.create())).build();
    }
    var channel = Grpc.newChannelBuilder("xds:///" + service, InsecureChannelCredentials.create()).build();
    return channel;
  }

  static String call(ManagedChannel channel, String shard) {
    var request = HealthCheckRequest.getDefaultInstance();
    var metadata = new Metadata();
    metadata.put(Metadata.Key.of("x-pentad-shard", Metadata.ASCII_STRING_MARSHALLER), shard);
    var stub = HealthGrpc.newBlockingStub(channel).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(metadata));
    var header = new AtomicReference<Metadata>();
    stub = stub.withInterceptors(MetadataUtils.newCaptureMetadataInterceptor(header, new AtomicReference<>()));
    stub.withDeadlineAfter(60, TimeUnit.SECONDS).check(request);
    return header.get().get(Metadata.Key.of("instance", Metadata.ASCII_STRING_MARSHALLER));
  }

  public static void main(String[] args) {
    var channels = new HashMap<String, ManagedChannel>();
    for (var input = new Scanner(System.in); input.hasNext(); ) {
      try {
        System.out.println("0 " + call(channels.computeIfAbsent(input.next(), Caller::connect), input.next()));
      } catch (StatusRuntimeException e) {
        System.out.println(e.getStatus().getCode().value() + " " + e.getMessage().replace('\n', ' '));
      }
    }
  }
}
