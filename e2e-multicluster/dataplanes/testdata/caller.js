// Makes a call for each line "SERVICE SHARD" of the input. It prints "0 INSTANCE", or the status code and the message.
const grpc = require('@grpc/grpc-js');
require('@grpc/grpc-js-xds').register();

const bytes = (b) => b;
const HealthClient = grpc.makeGenericClientConstructor({
  check: {path: '/grpc.health.v1.Health/Check', requestSerialize: bytes, responseDeserialize: bytes},
});
const request = Buffer.alloc(0);

function connect(service) {
  if (process.env.XDS_CREDENTIALS) {
    const {XdsChannelCredentials} = require('@grpc/grpc-js-xds');
    return new HealthClient('xds:///' + service, new XdsChannelCredentials(grpc.credentials.createInsecure()));
  }
  const client = new HealthClient('xds:///' + service, grpc.credentials.createInsecure());
  return client;
}

const clients = {};
require('readline').createInterface({input: process.stdin}).on('line', (line) => {
  const [service, shard] = line.split(' ');
  const client = clients[service] ??= connect(service);
  let instance;
  const done = (error) => console.log(error ? `${error.code} ${error.details.replaceAll('\n', ' ')}` : `0 ${instance}`);
  const metadata = new grpc.Metadata();
  metadata.set('x-pentad-shard', shard);
  const call = client.check(request, metadata, {deadline: Date.now() + 60000}, done);
  call.on('metadata', (header) => { instance = header.get('instance')[0]; });
});
